import { App, CfnOutput, Stack, aws_sns as sns } from 'aws-cdk-lib';
import { Lanekeeper } from 'lanekeeper/infra';

const stack = new Stack(new App(), 'lanekeeper-starter');

const lanekeeper = new Lanekeeper(stack, 'Lanekeeper', {
  config: 'lanekeeper.config.ts',
  // Alarms reach nobody until you subscribe your pager or an email address to this topic.
  alarmTopic: new sns.Topic(stack, 'Alarms'),
});

// `cdk deploy` prints each output.
new CfnOutput(stack, 'OrdersQueueUrl', { value: lanekeeper.queue('orders').queueUrl });
