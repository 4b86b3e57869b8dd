/*
 * Finds out for which environment variables a build is right, so that Terraform can refuse to deploy it with others.
 * For example, a config may give a job a schedule only if `STAGE` is `prod`. CDK needs no such check, because it loads
 * the config with the variables of the deployment, whereas `lanekeeper build` has only those of its shell.
 *
 * A variable *decides* the build if the config describes other resources or settings without it, or with another value.
 * To find those variables, we record which ones the config reads, and load it again with each of them changed.
 */

import { createHash } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { forEachConcurrently } from '../../core/concurrency.ts';
import { mapValues } from '../../core/values/json.ts';
import type { Project } from './project.ts';
import { capitalWords, type Trials, withTrials } from './trial-loads.ts';

/** What a deployment may do with one variable that the config reads. The Terraform module's variables.tf checks it. */
export interface VariableRule {
  readonly allowsUnset: boolean;
  /** Whether the value may differ from that of the build. Even then, it must not be one of the `refusedValues`. */
  readonly allowsOtherValues: boolean;
  /** Those of the `usualValues` that would have given another build. */
  readonly refusedValues: readonly string[];
  /** Identifies the build's value. It is `null` if the variable wasn't set, or if other values are allowed. */
  readonly checksum: string | null;
}

/** A rule before we have tried the `usualValues`. */
type BasicRule = Omit<VariableRule, 'refusedValues'>;

/**
 * No value that we make up can show that `STAGE === 'prod'` decides a build for staging, because each gives the same
 * result as `staging`. So we also try the values with which configs usually compare a variable.
 */
const usualValues: readonly string[] = [
  '1',
  'prod',
  'production',
  'prd',
  'live',
  'preprod',
  'staging',
  'stage',
  'stg',
  'uat',
  'qa',
  'test',
  'sandbox',
  'dev',
  'development',
];

/**
 * The variables that we don't try. Lambda and lanekeeper set theirs in a function, so the deployment's own variables
 * don't have them. Node.js acts on its variables, and would create a folder for each value of `NODE_COMPILE_CACHE`.
 * But `NODE_ENV`, and `NODE_CONFIG_ENV` of the package `config`, name a stage.
 */
const providedNames = /^(AWS_|LAMBDA_|LANEKEEPER_|_|NODE_(?!(CONFIG_)?ENV$))/;

/** The values that we try for a variable that isn't set, until the config accepts one. */
const standIns: readonly string[] = ['true', '1024', 'https://stand-in.invalid'];

type Environment = Readonly<Record<string, string>>;

/** What a change of variables does to the config's description. */
type Effect = 'none' | 'changes' | 'throws';

/** Gives each variable in `names` the value from `choose`, and returns those for which that has an effect. */
type FindEffects = (
  names: readonly string[],
  choose: (name: string) => string | undefined,
) => Promise<ReadonlyMap<string, Effect>>;

/**
 * Returns a rule for each variable that the config reads while it is loaded.
 *
 * @param environment - the variables with which `project` was read
 * @param warn - is told if the rules are incomplete
 */
export function findVariableRules(
  project: Project,
  environment: Environment,
  warn: (text: string) => void,
): Promise<Readonly<Record<string, VariableRule>>> {
  return withTrials(project.file, async (trials) => {
    const [{ inspection, readNames }, requestedNames] = await Promise.all([
      trials.run(environment),
      trials.listRequestedNames(environment),
    ]);
    const names = [...new Set([...readNames, ...requestedNames])]
      .filter((name) => !providedNames.test(name))
      .sort();
    // If the config differs each time, every variable would seem to decide the build, including the secrets.
    const isRepeatable =
      inspection !== undefined &&
      isDeepStrictEqual({ ...project, ...inspection.description }, project);
    if (!isRepeatable)
      warn(
        "Terraform can't fully check that this build fits its environment, because the config needs the network while it is imported, or gives another result each time. Build with the same variables that you deploy",
      );

    async function tryChanges(changes: Readonly<Record<string, string | undefined>>) {
      if (!isRepeatable) return 'none';
      const trial = await trials.run({ ...environment, ...changes });
      if (trial.inspection === undefined) return 'throws';
      return isDeepStrictEqual(trial.inspection, inspection) ? 'none' : 'changes';
    }
    const findEffects: FindEffects = (candidates, choose) =>
      bisect(candidates, (group) =>
        tryChanges(Object.fromEntries(group.map((name) => [name, choose(name)]))),
      );

    const set = Object.entries(environment).filter(([name]) => names.includes(name));
    const unset = names.filter((name) => !Object.hasOwn(environment, name));
    const [ofSet, ofUnset] = await Promise.all([
      findRulesOfSet(new Map(set.sort()), findEffects, trials),
      findRulesOfUnset(unset, findEffects),
    ]);
    const rules = { ...ofSet, ...ofUnset };
    const open = names.filter(
      (name) => rules[name]?.allowsOtherValues && mayNameStage(environment[name]),
    );
    const groups = groupNames(open, requestedNames, trials.code);
    const deciding = await findDecidingValues(groups, findEffects);
    return mapValues(rules, (rule, name) => ({
      ...rule,
      // Without trials, we have to assume that each of these values would give another build.
      refusedValues: isRepeatable
        ? (deciding.get(name) ?? [])
        : usualValues.filter((value) => value !== environment[name]),
    }));
  });
}

/** Tries all names together, and halves only a group that has an effect, so that few trials are needed. */
async function bisect(
  names: readonly string[],
  tryGroup: (names: readonly string[]) => Promise<Effect>,
): Promise<ReadonlyMap<string, Effect>> {
  const effects = new Map<string, Effect>();
  const groups = names.length > 0 ? [names] : [];
  async function narrow(group: readonly string[]): Promise<void> {
    const effect = await tryGroup(group);
    if (effect === 'none') return;
    const middle = Math.floor(group.length / 2);
    if (middle > 0) groups.push(group.slice(0, middle), group.slice(middle));
    else for (const name of group) effects.set(name, effect);
  }
  while (groups.length > 0)
    await forEachConcurrently(groups.splice(0), availableParallelism(), narrow);
  return effects;
}

async function findRulesOfSet(
  values: ReadonlyMap<string, string>,
  findEffects: FindEffects,
  { code }: Trials,
): Promise<Record<string, BasicRule>> {
  const names = [...values.keys()];
  const [whenVaried, whenUnset] = await Promise.all([
    findEffects(names, (name) => vary(values.get(name) ?? '')),
    findEffects(names, () => undefined),
  ]);
  const rules: Record<string, BasicRule> = {};
  for (const [name, value] of values) {
    // A config that refuses a similar value may have a list of choices, any of which could give another build. But the
    // value could also be a password that decrypts something. Only a choice is part of the code.
    const isChoice = whenVaried.get(name) === 'throws' && code.includes(value);
    const decides = whenVaried.get(name) === 'changes' || isChoice;
    // A variable that is only required may be set for just the functions that need it.
    const isOnlyRequired = whenUnset.get(name) === 'throws' && !decides;
    rules[name] = {
      allowsUnset: !whenUnset.has(name) || isOnlyRequired,
      allowsOtherValues: !decides,
      checksum: decides ? createChecksum(name, value) : null,
    };
  }
  return rules;
}

/** Returns another value of the same form, so that a schema which accepts any URL, number or key accepts it too. */
function vary(value: string): string {
  if (value === 'true') return 'false';
  if (value === 'false') return 'true';
  const last = /[a-z\d](?=[^a-z\d]*$)/i;
  if (!last.test(value)) return `${value}1`;
  // We swap 0 with 1, a with b, and so on, so that a hexadecimal digit remains one.
  const pairs = '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
  return value.replace(last, (character) => {
    const index = pairs.indexOf(character);
    return pairs.charAt(index % 2 === 0 ? index + 1 : index - 1);
  });
}

/**
 * Anybody who guesses a value can confirm the guess with its hash. So we compute one only for a value that the code or
 * the resources give away. We also keep just 16 bits, which countless other values share.
 */
function createChecksum(name: string, value: string): string {
  // Terraform normalizes every string to NFC.
  return createHash('sha256').update(`${name}=${value}`.normalize()).digest('hex').slice(0, 4);
}

async function findRulesOfUnset(
  names: readonly string[],
  findEffects: FindEffects,
): Promise<Record<string, BasicRule>> {
  const deciding = new Set<string>();
  let refused = names;
  for (const standIn of standIns) {
    const effects = await findEffects(refused, () => standIn);
    for (const [name, effect] of effects) if (effect === 'changes') deciding.add(name);
    refused = refused.filter((name) => effects.get(name) === 'throws');
  }
  // If the config has refused all stand-ins, we can't rule out that a value which it accepts gives another build.
  const createRule = (name: string): BasicRule => ({
    allowsUnset: true,
    allowsOtherValues: !deciding.has(name) && !refused.includes(name),
    checksum: null,
  });
  return Object.fromEntries(names.map((name) => [name, createRule(name)]));
}

/** Whether a variable may name a stage. We skip URLs and long secrets, because each variable costs many trials. */
const mayNameStage = (value = ''): boolean => /^[\w-]{0,24}$/.test(value);

/**
 * Decides which variables share their trials. A variable that the config uses is tried alone, because two changes can
 * cancel each other out, as in `STAGE === 'prod' && !DRY_RUN`. But `{ ...process.env }` and the package `debug` read
 * every variable of the shell. Those that seem unused form one group, so that a large shell doesn't slow the build.
 */
function groupNames(
  names: readonly string[],
  requestedNames: readonly string[],
  code: string,
): readonly (readonly string[])[] {
  const words = new Set(code.match(capitalWords));
  // Code that collects all variables with a prefix never asks for `APP_STAGE`, but it mentions `STAGE`.
  const isMentioned = (name: string): boolean =>
    name.split('_').some((_, index, parts) => words.has(parts.slice(index).join('_')));
  const used = names.filter((name) => requestedNames.includes(name) || isMentioned(name));
  return [...used.map((name) => [name]), names.filter((name) => !used.includes(name))];
}

/** Returns the `usualValues` that give another build, by variable. A group's variables are changed together. */
async function findDecidingValues(
  groups: readonly (readonly string[])[],
  findEffects: FindEffects,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const deciding = new Map<string, readonly string[]>();
  for (const group of groups) {
    const effectsByValue = new Map<string, ReadonlyMap<string, Effect>>();
    await forEachConcurrently(usualValues, availableParallelism(), async (value) => {
      effectsByValue.set(value, await findEffects(group, () => value));
    });
    for (const name of group) {
      const getEffect = (value: string) => effectsByValue.get(value)?.get(name);
      // A value that makes the config throw counts too, because `prod` may require a secret that only the deployment
      // has. But a variable that refuses every value is no stage name, and is a URL, for example.
      const refusesAll = usualValues.every((value) => getEffect(value) === 'throws');
      deciding.set(name, refusesAll ? [] : usualValues.filter(getEffect));
    }
  }
  return deciding;
}
