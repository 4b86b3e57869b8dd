import { describe, expect, it } from 'vitest';
import { locateLog } from '../../../lib/tools/operations/aws/logs.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { createCli } from '../../support/cli.ts';
import { startProject } from './project.ts';

const sqs = 'https://sqs.eu-west-1.amazonaws.com/123456789012';

/** The job `payout` has a function with a log, and `transfer` runs in containers. */
function startDeployment(): Source {
  const { source } = startProject();
  const queues = ['payout', 'transfer'].map((name) => ({
    name,
    kind: 'job' as const,
    address: `${sqs}/${name}.fifo`,
    jobs: [name],
    logGroup: name === 'payout' ? 'shop-PayoutLogs' : undefined,
  }));
  const functionArn = 'arn:aws:lambda:eu-west-1:123456789012:function:shop-Payout';
  return {
    ...source,
    aws: { region: 'eu-west-1' },
    catalog: { ...source.catalog, queues },
    queues: {
      ...source.queues,
      async describe(arn) {
        const deadLetterQueue = 'arn:aws:sqs:eu-west-1:123456789012:dead.fifo';
        return { arn, waiting: 0, inFlight: 0, deadLetterQueue };
      },
      listMappings: async (arn) =>
        arn.includes('payout') ? [{ id: '1', functionArn, state: 'Enabled' }] : [],
    },
  };
}

describe('lanekeeper status NAME', () => {
  it('ends with the queues, the function, and the command that reads its log', async () => {
    const { stdout } = await createCli(startDeployment())('status payout');

    expect(stdout.split('\n\n').at(-1)).toBe(`queue              ${sqs}/payout.fifo
dead-letter queue  ${sqs}/dead.fifo
function           shop-Payout
log group          shop-PayoutLogs
  $ aws logs tail shop-PayoutLogs --region eu-west-1 --since 1h --format short
`);
  });

  it('names only the queues of a job that runs in containers', async () => {
    const { stdout } = await createCli(startDeployment())('status transfer');

    expect(stdout).toMatch(/\n\nqueue +\S+transfer.fifo\ndead-letter queue +\S+\n$/);
  });

  it('names the log even if it may not ask Lambda for the function', async () => {
    const source = startDeployment();
    const queues = { ...source.queues, listMappings: () => Promise.reject(new Error('denied')) };

    const { stdout } = await createCli({ ...source, queues })('status payout');

    expect(stdout).toMatch(/\ndead-letter queue +\S+\nlog group +shop-PayoutLogs\n/);
  });
});

describe('the way to a log', () => {
  it('is a link into the AWS console of its region', () => {
    expect(locateLog({ aws: { region: 'cn-north-1' } }, '/aws/lambda/a')?.url).toBe(
      'https://console.amazonaws.cn/cloudwatch/home?region=cn-north-1#logsV2:log-groups/log-group/$252Faws$252Flambda$252Fa/log-events',
    );
  });

  it('is only a command on an emulator, with its endpoint', () => {
    const aws = { region: 'eu-west-1', endpoint: 'http://127.0.0.1:4566' };

    expect(locateLog({ aws }, 'a')).toEqual({
      group: 'a',
      command:
        'aws logs tail a --region eu-west-1 --endpoint-url http://127.0.0.1:4566 --since 1h --format short',
    });
  });
});

describe('lanekeeper status without alarms', () => {
  it.each([
    ['deployment', /^.*middleware that throws.*:\n {2}\$ lanekeeper status payout --stack shop\n/],
    ['dev', /^.*only in the output of "lanekeeper dev"/],
  ] as const)('says what it can’t see of a %s, and where to look', async (kind, hint) => {
    const source = { ...startProject().source, kind, readAlarms: undefined };

    const { code, stdout } = await createCli(source)('status');

    const [summary, ...rest] = stdout.split('\n');
    expect(summary).toBe('No recorded failure needs attention');
    expect(rest.join('\n')).toMatch(hint);
    expect(code).toBe(0);
  });
});
