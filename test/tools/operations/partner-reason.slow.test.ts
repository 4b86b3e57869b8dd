import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, defineQueue, httpFailure } from '../../../lib/index.ts';
import { createCli } from '../../support/cli.ts';
import { startProject } from './project.ts';

const reason = '{"error":"wrong check digit"}';

async function callPartner(): Promise<void> {
  const response = new Response(reason, { status: 422 });
  throw httpFailure(response, { detail: await response.text() });
}

describe('the reason that a partner gives for a refusal', () => {
  it('is shown for a job', async () => {
    const track = defineJob({ name: 'track', input: v.null(), run: callPartner });
    const { local, source, settle } = startProject({ jobs: [track] });
    await local.jobs.submit(track, { key: 'a', input: null });
    await settle();

    const { stdout } = await createCli(source)('jobs show track a --data');

    expect(stdout).toContain(`answered 422: ${reason}`);
  });

  it('is shown for a dead letter', async () => {
    const scans = defineQueue({ name: 'scans', schema: v.object({}), handle: callPartner });
    const { local, source, settle } = startProject({ queues: [scans] });
    await local.queue(scans).send({}, { group: 'A' });
    await settle();

    const { stdout } = await createCli(source)('dead-letters list scans');

    expect(stdout).toContain(`answered 422: ${reason}`);
  });
});
