import { Annotations, Stack } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineConsumer } from '../../../lib/index.ts';
import type { Lanekeeper } from '../../../lib/infra/index.ts';
import { createLanekeeper, defineEmptyJob } from '../stacks.ts';

const listWarnings = ({ node }: Lanekeeper) =>
  node.metadata.filter(({ type }) => type === 'aws:cdk:warning').map(({ data }) => data);

describe('a consumer of a job that is not in its config', () => {
  const events = { 'copy.succeeded': z.unknown() };
  const withSchema = defineConsumer({ name: 'audit', events, async handle() {} });

  it.each([
    ['the config has no jobs', { jobs: [] }],
    ['the config has other jobs', { jobs: [defineEmptyJob('payout')] }],
    ['it names the event type', { jobs: [], consumers: [withSchema] }],
  ])('gets one warning if %s', (_, props) => {
    expect(listWarnings(createLanekeeper(props))).toEqual([
      expect.stringMatching(
        // The other subscribers of a deployed topic would silently get no more events.
        /^consumer "audit" would get no events from job "copy", .* the prop "topic".* deletes its subscriptions/,
      ),
    ]);
  });

  it("gets none with the topic of the job's construct", () => {
    const ofJob = createLanekeeper();
    const ofConsumer = createLanekeeper({ jobs: [], topic: ofJob.topic }, Stack.of(ofJob), 'Other');

    expect([ofJob, ofConsumer].flatMap(listWarnings)).toEqual([]);
  });

  it('gets none once it is acknowledged', () => {
    const lanekeeper = createLanekeeper({ jobs: [] });

    Annotations.of(lanekeeper).acknowledgeWarning('lanekeeper:unknownJob');

    expect(listWarnings(lanekeeper)).toEqual([]);
  });
});
