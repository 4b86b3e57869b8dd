// Node and tsx don't check types, so without these checks a misspelled setting would be silently ignored.

import { fatal, settingFailure } from './failures/failure.ts';
import { toFields } from './values/fields.ts';

/** Maps each setting to `true`, or to the names of its nested settings. The compiler ensures that none is missing. */
export type SettingNames<Settings> = {
  readonly [Name in keyof NonNullable<Settings> & string]:
    | true
    | SettingNames<NonNullable<Settings>[Name]>;
};

/**
 * Refuses settings that would be ignored. An instance of a class passes, because its methods may need its other fields.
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
 * Refuses the fields of a request that would be ignored, unless they are `undefined`. Unlike {@link checkSettingNames},
 * it also checks an instance of a class, because a request is only data.
 *
 * @param advice - what to do instead, for the names that other libraries use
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

/** Refuses options that other libraries take as a further argument. @throws Failure `setting-unknown` */
export function checkNoMoreArguments(call: string, rest: readonly unknown[]): void {
  const extra = rest.find((argument) => argument !== undefined);
  if (extra === undefined) return;
  const fields = typeof extra === 'object' ? ` with { ${formatNames(toFields(extra))} }` : '';
  throw fatal('setting-unknown', `${call} got one argument too many${fields}. Leave it out`);
}

/** Compares the constructor's name, because another realm, such as Jest's, has its own `Object`. */
export function isClassInstance(value: object): boolean {
  const { name = 'Object' } = Object.getPrototypeOf(value)?.constructor ?? {};
  return name !== 'Object' && name !== 'Array';
}

function suggestNames(name: string, names: object): string {
  const parent = Object.entries(names).find(([, inner]) => Object.hasOwn(inner, name));
  return parent ? `Use ${parent[0]}.${name}` : `Use one of ${formatNames(names)}`;
}

const getType = (value: unknown): string => (value === null ? 'null' : typeof value);

const formatNames = (names: object): string => Object.keys(names).sort().join(', ');
