import { minutes } from '../../../lib/index.ts';
import type { Plan } from '../../../lib/local/simulation/plan.ts';
import type { Action } from '../../proofs/simulation/scenario/actions.ts';
import { temporaryKey } from '../../proofs/simulation/scenario/erasing.ts';
import { eraseByJob } from '../../proofs/simulation/scenario/erasure-workloads.ts';

const parent = { job: 'ordered', wait: minutes(10) } as const;
const submit = {
  kind: 'submit',
  ...parent,
  group: 'A',
  behaviour: 'children',
  isLarge: true,
} as const;
const noDelay = { probability: 0, maxMs: 0 };

/** A consumer, a job and a caller each read the large input of a parent, and erase one of its children and then itself. */
export const erasures: Plan<Action> = {
  seed: 0,
  workers: 1,
  clockSkews: [0],
  batchSize: 1,
  latency: noDelay,
  jobDelay: noDelay,
  waitsForLastSweep: true,
  faults: [],
  actions: [
    ...[temporaryKey, 'of-job', 'of-caller'].map((key) => ({ ...submit, key })),
    eraseByJob('of-job'),
    { kind: 'erase-from-code', ...parent, key: 'of-caller' },
  ],
};
