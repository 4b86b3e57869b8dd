// Checks at run time that the user passes only settings that lanekeeper knows. Node and tsx don't check types, so a
// misspelled setting would otherwise be silently ignored.

import { fatal, settingFailure } from './failures/failure.ts';
import { toFields } from './values/fields.ts';

/** Maps each setting to `true`, or to the names of its nested settings. The compiler ensures that none is missing. */
export type SettingNames<Settings> = {
  readonly [Name in keyof NonNullable<Settings> & string]:
    | true
    | SettingNames<NonNullable<Settings>[Name]>;
};

/**
 * Throws if `settings`, or an object nested in it, has a field that `names` doesn't list.
 *
 * Extra fields are allowed in an instance of a class. A user may write a job as a class, for example, whose `run`
 * method uses a field such as `this.database`.
 *
 * @param owner - the subject of the error's message, such as `job "export"`
 * @param path - the prefix of each name in that message, such as `retry.`
 * @throws Failure `setting-unknown`, or `setting-invalid` if the settings are not an object
 */
export function checkSettingNames<Settings>(
  owner: string,
  settings: Settings,
  names: NoInfer<SettingNames<Settings>>,
  path = '',
): void {
  if (typeof settings !== 'object' || settings === null)
    throw settingFailure(
      `${path.slice(0, -1) || 'the settings'} of ${owner} must be an object, got ${getType(settings)}. Its fields are ${formatNames(names)}`,
    );
  for (const [name, value] of Object.entries(settings)) {
    if (!Object.hasOwn(names, name) && !isClassInstance(settings))
      throw fatal(
        'setting-unknown',
        `${owner} has the unknown setting "${path}${name}". ${suggestNames(name, names)}`,
      );
    const innerNames = toFields(names)[name];
    if (typeof innerNames === 'object' && value !== undefined)
      checkSettingNames<unknown>(owner, value, toFields(innerNames), `${path}${name}.`);
  }
}

/**
 * Throws if `request`, the argument of a call such as `jobs.submit`, has an unknown field that isn't `undefined`. A
 * request is only data, so here even an instance of a class may not have extra fields.
 *
 * @param advice - hints for fields that users know from other libraries, such as `{ jobId: 'Use key' }`
 * @throws Failure `setting-unknown`, or `setting-invalid` if the request is not an object
 */
export function checkRequestFields<Request>(
  call: string,
  request: Request,
  names: NoInfer<SettingNames<Request>>,
  advice: Readonly<Record<string, string>> = {},
): void {
  const name = Object.keys(advice).find((known) => toFields(request)[known] !== undefined);
  if (name !== undefined)
    throw fatal('setting-unknown', `${call} has the unknown setting "${name}". ${advice[name]}`);
  const isObject = typeof request === 'object' && request !== null;
  if (isObject && 'then' in request)
    throw settingFailure(`${call} got a promise instead of an object. Await it first`);
  const fields = Object.entries(request ?? {}).filter(([, value]) => value !== undefined);
  checkSettingNames<unknown>(call, isObject ? Object.fromEntries(fields) : request, names);
}

/**
 * Throws if a call got an extra argument, as in `jobs.submit(job, request, { delay })`. Other libraries take options
 * there, but we would ignore them. @throws Failure `setting-unknown`
 */
export function checkNoMoreArguments(call: string, rest: readonly unknown[]): void {
  const extra = rest.find((argument) => argument !== undefined);
  if (extra === undefined) return;
  const fields = typeof extra === 'object' ? ` with { ${formatNames(toFields(extra))} }` : '';
  throw fatal('setting-unknown', `${call} got one argument too many${fields}. Leave it out`);
}

export function isClassInstance(value: object): boolean {
  // We compare the constructor's name and not its identity, because a sandbox such as Jest's has its own `Object`.
  const { name = 'Object' } = Object.getPrototypeOf(value)?.constructor ?? {};
  return name !== 'Object' && name !== 'Array';
}

function suggestNames(name: string, names: object): string {
  const parent = Object.entries(names).find(([, inner]) => Object.hasOwn(inner, name));
  return parent ? `Use ${parent[0]}.${name}` : `Use one of ${formatNames(names)}`;
}

export const getType = (value: unknown): string => (value === null ? 'null' : typeof value);

const formatNames = (names: object): string => Object.keys(names).sort().join(', ');
