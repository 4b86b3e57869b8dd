import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Job } from '../../lib/index.ts';
import * as transitions from '../../lib/jobs/transitions.ts';
import { startLocal } from '../../lib/local/index.ts';
import { fakeServer, loadExample, repeat } from './examples.ts';

describe('"How a job gets its turn"', () => {
  it('has a row for each transition, and for no other', () => {
    const page = readFileSync('docs/how-it-works/lines.md', 'utf8');
    const rows = [...page.matchAll(/^\| `(\w+)` \|/gm)].map(([, name]) => name);
    const functions = Object.entries(transitions).filter(
      ([, value]) => typeof value === 'function',
    );

    expect(rows.sort()).toEqual(functions.map(([name]) => name).sort());
  });
});

describe('"When a worker crashes"', () => {
  loadExample('late-worker.test.ts');

  it('sends the same idempotency key after an outage and after a crash', async () => {
    const requests = fakeServer(503);
    const { charge } = loadExample<{ charge: Job }>('charge-card.ts');
    await using local = await startLocal({ jobs: [charge] });
    local.faults.crash({ at: 'complete', when: 'before' });

    await local.jobs.submit(charge, { key: 'order-1', input: { customerId: 'ada', cents: 500 } });
    await local.runUntilIdle();

    const keys = requests.map(({ key }) => key);
    expect(keys[0]).toEqual(expect.any(String));
    expect(keys).toEqual(repeat(keys[0], 3));
    expect(local.events(charge)).toMatchObject([{ type: 'charge.succeeded' }]);
  });
});
