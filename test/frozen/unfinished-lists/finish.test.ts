import { expect, it } from 'vitest';
import { readDump } from '../support/dump.ts';
import { loadDump } from '../support/load-dump.ts';
import { startStack } from '../support/stack.ts';
import { app } from './app.ts';

it("today's code warns of the dump's job, failing message and dead letter whose list has stopped", async () => {
  await using stack = startStack({ ...app, now: new Date('2026-03-01T00:02Z'), seed: 2 });
  await loadDump(stack.parts, readDump(`${import.meta.dirname}/dump`));

  for (const line of ['jobs show billing may', 'groups show blocking ada'])
    expect(await stack.run(line), line).toContain('has not finished submitting a list of jobs');
  expect(await stack.run('dead-letters list parking --json')).toMatch(/"hasUnfinishedList": ?true/);
});
