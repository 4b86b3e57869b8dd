import { App, Stack } from 'aws-cdk-lib';
import { Lanekeeper } from 'lanekeeper/infra';

const stack = new Stack(new App(), 'lanekeeper-starter');

new Lanekeeper(stack, 'Lanekeeper', { config: 'lanekeeper.config.ts' });
