import { LambdaClient, ListEventSourceMappingsCommand } from '@aws-sdk/client-lambda';
import { describe, expect, it } from 'vitest';
import { createMapping } from '../../aws/support/mappings.ts';
import { readQueueArn } from '../../aws/support/queues.ts';
import { parseJsonLines } from '../../support/cli.ts';
import { createCliDeployment } from './deployment.ts';

const { settings, lanekeeper } = await createCliDeployment();
const queueArn = await readQueueArn(settings.targets?.['job-count'] ?? '');
const lambda = new LambdaClient({});

describe('lanekeeper queues pause and resume', () => {
  it('exit with 2 and list the known names if the queue does not exist', async () => {
    const { code, stdout, stderr } = await lanekeeper('queues', 'pause', 'missing');

    expect(stderr).toMatch(/^queue-unknown: .*"missing". Pass one of .*count.*\n$/);
    expect([code, stdout]).toEqual([2, '']);
  });

  it('exit with 1 if no function reads the queue', async () => {
    expect(await lanekeeper('queues', 'pause', 'count')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(
        /^count: No event source mapping reads .* scale their service instead/,
      ),
    });
  });

  it('disable and enable the queue’s event source mapping, except in a dry run', async () => {
    await createMapping(queueArn);

    const dryRun = await lanekeeper('queues', 'pause', 'count', '--dry-run');
    expect(dryRun.stdout).toMatch(
      /^count \(dry run\):\n- .+\n- Lambda stops reading the queue count /,
    );
    expect(await readStates()).toEqual(['Enabled']);

    const pause = await lanekeeper('queues', 'pause', queueArn);
    expect(pause.stdout).toContain('Sent a request to pause the queue count.\n');
    expect(await readStates()).toEqual(['Disabled']);

    const resume = await lanekeeper('queues', 'resume', 'count', '--json');
    expect(parseJsonLines(resume.stdout)).toMatchObject([{ kind: 'done', dryRun: false }]);
    expect(await readStates()).toEqual(['Enabled']);
    expect([dryRun.code, pause.code, resume.code]).toEqual([0, 0, 0]);
  });
});

async function readStates() {
  const command = new ListEventSourceMappingsCommand({ EventSourceArn: queueArn });
  return (await lambda.send(command)).EventSourceMappings?.map(({ State }) => State);
}
