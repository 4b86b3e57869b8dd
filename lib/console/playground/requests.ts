import * as v from 'valibot';

const name = v.pipe(v.string(), v.nonEmpty());
const index = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const seconds = v.pipe(v.number(), v.minValue(1), v.maxValue(86_400));

export type Fault = v.InferOutput<typeof faultSchema>;
const faultSchema = v.variant('kind', [
  v.object({ kind: v.picklist(['freeze', 'thaw', 'crash']), worker: name }),
  v.object({ kind: v.picklist(['lose-response', 'lose-event']) }),
  v.object({ kind: v.literal('deliver-twice'), queue: name }),
  v.object({
    kind: v.literal('outage'),
    service: v.picklist(['sqs', 'dynamodb', 's3', 'stream', 'lambda']),
    seconds,
  }),
] as const);

/** What the page can ask of a playground, besides the actions that every source has. */
export type PlaygroundRequest = v.InferOutput<typeof playgroundRequestSchema>;
export const playgroundRequestSchema = v.variant('kind', [
  v.object({ kind: v.picklist(['run', 'pause', 'reset', 'next-step']) }),
  v.object({ kind: v.literal('advance'), seconds }),
  v.object({ kind: v.picklist(['start-tutorial', 'run-sample']), index }),
  v.object({ kind: v.literal('send'), queue: name, group: name, body: v.string() }),
  v.object({ kind: v.literal('inject'), fault: faultSchema }),
] as const);
