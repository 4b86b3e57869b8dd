import { describe, expect, it } from 'vitest';
import { defaultStack } from './stacks.ts';

/** These resources hold data, or other systems know their names. */
const stableIds = [
  'LanekeeperTablesJobs1EFA1449',
  'LanekeeperTablesMessagesD8C0F372',
  'LanekeeperResultsBucketF60286BF',
  'LanekeeperEvents28248857',
  'LanekeeperJobcopyMessagesQueue8AB58F51',
  'LanekeeperJobcopyMessagesDeadLettersC937BA7E',
  'LanekeeperConsumerauditMessagesQueue56813B7F',
  'LanekeeperConsumerauditMessagesDeadLetters4EB17D77',
];

describe('the logical ids of stateful resources', () => {
  it('never change, because CloudFormation would replace the resources and lose their data', () => {
    const { Resources } = defaultStack().template.toJSON() as { readonly Resources: object };

    expect(Object.keys(Resources)).toEqual(expect.arrayContaining(stableIds));
  });
});
