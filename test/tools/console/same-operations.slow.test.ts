// Compares the command line with the console. browser/filters.browser.test.ts checks that the pages show the filters.

import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { commands } from '../../../lib/tools/cli/commands.ts';
import { operations } from '../../../lib/tools/operations/declarations/index.ts';
import { listFlagFields, toFlag } from '../../../lib/tools/operations/description.ts';
import { describeOperation } from '../../../lib/tools/operations/operation.ts';

/** What only the command line has, each with the reason. */
const exceptions = {
  init: 'It writes the files of a project.',
  build: 'It writes the bundles of a project.',
  'postgres sql': 'It prints a migration for the project.',
  dev: 'It starts the console.',
  console: 'It starts the console.',
  doctor: "It checks the resources rather than the work, with permissions beyond the console's.",
  reindex: 'It scans the jobs table, while the reads of a request of the console have a bound.',
  'jobs list --limit': 'The console has pages instead.',
  'schedules list --limit': 'The console has pages instead.',
  'outbox list --limit': 'The console has pages instead.',
  'groups show --data': 'The console shows the error and the body after a click.',
};

/** These options choose the deployment, the format of the output, or whether to act. */
const generalFlags = ['stack', 'endpoint', 'region', 'config', 'json', 'yes', 'dry-run'];

const loaded = await Promise.all(
  commands.map(async ({ name, load }) => ({ name, ...(await load()) })),
);
const described = operations.map(describeOperation);

it('has each command and flag of the command line in an operation of the console', () => {
  const missing = loaded.flatMap(({ name, options, operations: own = [] }) => {
    const shared = described.filter((operation) =>
      own.some((each) => each.name === operation.name),
    );
    if (shared.length === 0) return [name];
    const flags = shared.flatMap((operation) => [
      ...listFlagFields(operation).map((field) => toFlag(field.name)),
      // A flag such as --postgres selects the operation.
      ...(operation.command?.name.split(' --').slice(1) ?? []),
    ]);
    return Object.keys(options)
      .filter((flag) => ![...generalFlags, ...flags].includes(flag))
      .map((flag) => `${name} --${flag}`);
  });

  expect(missing.sort()).toEqual(Object.keys(exceptions).sort());
});

it('suggests only commands that perform the same operation', () => {
  const wrong = described.filter(({ name, command }) => {
    const named = loaded.find((each) => each.name === command?.name.split(' --')[0]);
    return command !== undefined && !named?.operations?.some((each) => each.name === name);
  });

  expect(wrong).toEqual([]);
});

it('has a button for each action, and a page for each list and view', () => {
  const page = globSync('lib/tools/console/page/**/*.tsx')
    .map((path) => readFileSync(path, 'utf8'))
    .join('\n');
  const unused = described.filter(
    ({ kind, name }) =>
      !page.includes(kind === 'action' ? `operation="${name}"` : `useRead('${name}'`),
  );

  expect(unused.map(({ name }) => name)).toEqual([]);
});
