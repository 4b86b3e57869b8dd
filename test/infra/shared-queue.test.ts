import { Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, minutes } from '../../lib/index.ts';
import type { LanekeeperProps } from '../../lib/infra/index.ts';
import type { AttemptSettings } from '../support/count-job.ts';
import { formatValue, listDataAccess } from './permissions.ts';
import { copyJob, createLanekeeper, entry, memoize, toTemplate } from './stacks.ts';

const define = (name: string, sharedQueue: string, limits: AttemptSettings = {}) =>
  defineJob({ name, sharedQueue, ...limits, input: v.null(), run: async () => {} });

const welcome = define('welcome', 'mail');
const remind = define('remind', 'mail');

const sharedStack = memoize(() => {
  const jobs = [
    { job: [welcome, remind], entry },
    { job: [copyJob, define('move', 'copy')], entry },
  ];
  const lanekeeper = createLanekeeper({ jobs, consumers: {}, monitoring: false });
  return { lanekeeper, template: toTemplate(Stack.of(lanekeeper)) };
});

describe('jobs with a shared queue', () => {
  it('have one queue and one function', () => {
    const { lanekeeper, template } = sharedStack();

    expect([...lanekeeper.workers.keys()]).toEqual(['mail', 'copy']);
    expect(lanekeeper.worker(welcome)).toBe(lanekeeper.worker(remind));
    template.resourceCountIs('AWS::SQS::Queue', 5);
  });

  it('get their commands there, and leave the queue of a job that they join as it was', () => {
    const [output] = Object.values(sharedStack().template.findOutputs('*'));

    expect(JSON.parse(formatValue(output?.['Value'])).targets).toEqual({
      events: 'Events',
      'wake-ups': 'WakeUps',
      'commands-mail': 'JobmailMessagesQueue',
      'commands-welcome': 'JobmailMessagesQueue',
      'commands-remind': 'JobmailMessagesQueue',
      'commands-copy': 'JobcopyMessagesQueue',
      'commands-move': 'JobcopyMessagesQueue',
    });
  });

  it('may write each other’s results, but not those of other queues', () => {
    const jobNames = listDataAccess(sharedStack().template)
      .filter(({ role, action }) => role === 'Jobmail' && action === 's3:PutObject')
      .flatMap(({ path }) => /results\/([^-]+)/.exec(path)?.[1] ?? []);

    expect(jobNames.toSorted()).toEqual(['remind', 'welcome']);
  });

  it('don’t stand in for a job that the stack lacks', () => {
    expect(() => sharedStack().lanekeeper.worker(define('other', 'mail'))).toThrow(
      'no worker for job "other"',
    );
  });

  it.each<[string, LanekeeperProps['jobs'][number]['job'][], string]>([
    ['in two entries', [welcome, remind], 'job "remind" shares the queue "mail" with jobs[0]'],
    ['beside a job of another queue', [[welcome, copyJob]], 'the queues "mail" and "copy"'],
    ['as an empty list', [copyJob, []], 'jobs[1].job is an empty list'],
    [
      'if one of them needs more time than the function has',
      [[welcome, define('slow', 'mail', { timeout: minutes(5) })]],
      'job "slow": timeout',
    ],
  ])('are refused %s', (_, jobs, message) => {
    expect(() => createLanekeeper({ jobs: jobs.map((job) => ({ job, entry })) })).toThrow(message);
  });
});
