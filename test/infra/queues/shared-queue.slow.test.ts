import { Stack } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { mapValues } from '../../../lib/core/values/json.ts';
import { minutes } from '../../../lib/index.ts';
import { readDeployedCatalog } from '../../../lib/plan/deployed-catalog.ts';
import { formatValue, listDataAccess } from '../permissions.ts';
import { copyJob, createLanekeeper, defineEmptyJob, memoize, toTemplate } from '../stacks.ts';

const welcome = defineEmptyJob('welcome', { sharedQueue: 'mail', memorySize: 1_024 });
const remind = defineEmptyJob('remind', { sharedQueue: 'mail', timeout: minutes(5) });

const sharedStack = memoize(() => {
  const jobs = [welcome, remind, copyJob, defineEmptyJob('move', { sharedQueue: 'copy' })];
  const lanekeeper = createLanekeeper({ jobs, consumers: [], monitoring: false });
  return { lanekeeper, template: toTemplate(Stack.of(lanekeeper)) };
});

describe('jobs with a shared queue', () => {
  it('have one queue and one function', () => {
    const { lanekeeper, template } = sharedStack();

    expect(lanekeeper.function('welcome')).toBe(lanekeeper.function('remind'));
    expect(lanekeeper.function('welcome')).toBe(lanekeeper.function('mail'));
    template.resourceCountIs('AWS::SQS::Queue', 5);
  });

  it('get their job messages there, and leave the queue of a job that they join as it was', () => {
    const [output] = Object.values(sharedStack().template.findOutputs('*'));

    expect(JSON.parse(formatValue(output?.['Value'])).targets).toEqual({
      events: 'Events',
      'wake-ups': 'WakeUps',
      'job-mail': 'JobmailMessagesQueue',
      'job-welcome': 'JobmailMessagesQueue',
      'job-remind': 'JobmailMessagesQueue',
      'job-copy': 'JobcopyMessagesQueue',
      'job-move': 'JobcopyMessagesQueue',
    });
  });

  it('are shown together in the console, by the catalog that the stack publishes', async () => {
    const [output] = Object.values(sharedStack().template.findOutputs('*'));
    const { targets, catalog } = JSON.parse(formatValue(output?.['Value']));
    const urls = mapValues<string, string>(targets, (id) => `https://sqs.example/1/${id}`);
    const env = {
      LANEKEEPER_TARGETS: JSON.stringify(urls),
      LANEKEEPER_CATALOG: JSON.stringify(catalog),
    };

    expect((await readDeployedCatalog(onAws(), env)).queues).toMatchObject([
      { name: 'mail', jobs: ['welcome', 'remind'] },
      { name: 'copy', jobs: ['copy', 'move'] },
    ]);
  });

  it('may write each other’s results, but not those of other queues', () => {
    const jobNames = listDataAccess(sharedStack().template)
      .filter(({ role, action }) => role === 'Jobmail' && action === 's3:PutObject')
      .flatMap(({ path }) => /results\/([^-]+)/.exec(path)?.[1] ?? []);

    expect(jobNames.toSorted()).toEqual(['remind', 'welcome']);
  });

  it('get the longest timeout and the most memory that one of them needs', () => {
    sharedStack().template.hasResourceProperties('AWS::Lambda::Function', {
      Timeout: 300,
      MemorySize: 1_024,
    });
  });

  it('are refused if only one of them runs in containers', () => {
    const slow = defineEmptyJob('slow', { sharedQueue: 'mail', runOn: 'container' });

    expect(() => createLanekeeper({ jobs: [welcome, slow] })).toThrow(
      `job "slow" has runOn: 'container', but shares its queue with job "welcome"`,
    );
  });
});
