import { type App, NestedStack, Stack } from 'aws-cdk-lib';
import { defineAudit, defineNumberedJob } from '../project/stacks/functions/jobs.ts';
import { createRunnableLanekeeper } from './company-stacks.ts';
import { createApp, memoize, toTemplate } from './stacks.ts';

const range = (length: number) => Array.from({ length }, (_, index) => index);

/** Creates a construct in which each job and each consumer has a function of its own. */
export function createLargeLanekeeper(jobCount: number, consumerCount: number, app = createApp()) {
  const stack = new Stack(app, 'shop-production');
  const jobs = range(jobCount).map(defineNumberedJob);
  const consumers = range(consumerCount).map((index) => defineAudit(`audit-${index}`));
  const functions = Object.fromEntries(
    consumers.map(({ name }) => [name, { environment: { CONSUMER: name } }]),
  );
  return { stack, lanekeeper: createRunnableLanekeeper(stack, { jobs, consumers, functions }) };
}

/** 60 jobs and 20 consumers. The first job may submit others. */
export function createManyJobsStack(app: App) {
  const { stack, lanekeeper } = createLargeLanekeeper(60, 20, app);
  lanekeeper.grantSubmit(lanekeeper.function('send-invoice-0'));
  return { stack, lanekeeper };
}

/** `templates` includes those of the nested stacks. */
export const manyJobsStack = memoize(() => {
  const { stack, lanekeeper } = createManyJobsStack(createApp());
  const template = toTemplate(stack);
  const nestedStacks: Stack[] = stack.node.findAll().filter(NestedStack.isNestedStack);
  return { stack, lanekeeper, template, templates: [template, ...nestedStacks.map(toTemplate)] };
});
