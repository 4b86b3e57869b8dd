import { parseArgs } from 'node:util';
import { explore, type Model } from './explore.ts';
import { type GuardEntry, guardTable } from './guard-table.ts';
import { JobModel } from './job-model.ts';
import { RowTable } from './row-table.ts';
import { scopes, together } from './scopes.ts';

const { values } = parseArgs({ options: { guards: { type: 'boolean' } } });

if (values.guards) for (const entry of guardTable) printGuard(entry);
else
  for (const [name, scope] of Object.entries({ ...scopes, together }))
    checkModel(name, new JobModel(scope, new RowTable()));

function checkModel(name: string, model: Model<unknown>): void {
  const { states, transitions, traces } = explore(model);
  const format = (count: number) => count.toLocaleString('en').padStart(12);
  console.log(`${name.padEnd(12)}${format(states)} states${format(transitions)} transitions`);
  for (const [invariant, trace] of traces) printViolation(invariant, trace);
  if (traces.size > 0) process.exitCode = 1;
}

function printGuard([write, guard, stopAt, scope, coveredBy]: GuardEntry): void {
  const guards = coveredBy === undefined ? [guard] : [guard, coveredBy];
  console.log(`\n${write}, without ${guards.join(' and ')}`);
  if (stopAt === undefined || scope === undefined) {
    console.log('  violates nothing in these models: see test/jobs/conditions.test.ts');
    return;
  }
  const model = new JobModel(scopes[scope], new RowTable(), { write, guards });
  for (const [invariant, trace] of explore(model, { stopAt }).traces)
    if (invariant.startsWith(stopAt)) printViolation(invariant, trace);
}

function printViolation(invariant: string, trace: readonly string[]): void {
  console.log(`  violates: ${invariant}`);
  for (const [index, step] of trace.entries()) console.log(`  ${index + 1}. ${step}`);
}
