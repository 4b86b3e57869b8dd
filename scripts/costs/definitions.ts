import { defineConsumer, defineJob } from 'lanekeeper';
import * as v from 'valibot';

const empty = { input: v.null(), run: async () => {} };

export const first = defineJob({ ...empty, name: 'first' });
export const second = defineJob({ ...empty, name: 'second' });
export const third = defineJob({
  ...empty,
  name: 'third',
  runOn: process.env['THIRD_JOB'] === 'container' ? 'container' : 'lambda',
});
export const audit = defineConsumer({ name: 'audit', events: [first], handle: async () => {} });
