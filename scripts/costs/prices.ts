// List prices in us-east-1, in dollars. docs/reference/costs.md links to their sources.

export const perMonth = { alarmMetric: 0.1, metric: 0.3 } as const;

export const perMillion = {
  writeUnits: 0.625,
  readUnits: 0.125,
  queueRequests: 0.5,
  eventsPublished: 0.3,
  eventsDelivered: 0.01,
  eventKilobytes: 0.018,
  invocations: 0.2,
  gigabyteSeconds: 16.67,
  objectPutsAndLists: 5,
  objectGets: 0.4,
  logKilobytes: 0.5,
} as const;

export type Unit = keyof typeof perMillion;

/** What one job with one consumer uses, if it is alone in its batches and if they are full. */
export const jobUsage: readonly (readonly [item: string, Unit, alone: number, busy: number])[] = [
  ['jobs table, write units: submit, claim, complete, mark as published', 'writeUnits', 4, 4],
  ['its indexes, write units', 'writeUnits', 5, 5],
  ['jobs table, read units: each relay run reads the row', 'readUnits', 2, 2],
  ['command queue, requests: send', 'queueRequests', 1, 1],
  ['command queue, requests: receive, delete', 'queueRequests', 2, 0.2],
  ['topic, events published', 'eventsPublished', 1, 1],
  ['topic, events delivered', 'eventsDelivered', 1, 1],
  ['topic, KB in and out', 'eventKilobytes', 1, 1],
  ["consumer's queue, requests: receive, delete", 'queueRequests', 2, 0.2],
  ['Lambda, calls: worker, relay twice, consumer', 'invocations', 4, 0.4],
  [
    'Lambda, GB-s: 0.1 in the worker, 0.025 in each of the others',
    'gigabyteSeconds',
    0.175,
    0.0175,
  ],
  ['result, objects put', 'objectPutsAndLists', 1, 1],
  ['logs, KB: 0.5 a call, and 0.3 for the metric `succeeded`', 'logKilobytes', 2.3, 0.5],
];
