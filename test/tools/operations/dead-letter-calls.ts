// Calls the operations on dead letters as the web console's server does.

import {
  deadLetterList,
  purgeDeadLetters,
  redriveDeadLetters,
} from '../../../lib/tools/operations/declarations/dead-letters.ts';
import {
  type Action,
  parseRequest,
  type RequestOf,
} from '../../../lib/tools/operations/operation.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';

type Filters = Omit<RequestOf<typeof deadLetterList>, 'queue'>;

type Removal = RequestOf<typeof purgeDeadLetters> & { readonly kind: 'redrive' | 'purge' };

const call = { caller: 'console' } as const;
const toError = (field: string, problem: string) => new Error(`${field} ${problem}`);

export function listLetters(source: Source, queue: string, filters: Filters = {}) {
  return deadLetterList.read(
    source,
    parseRequest(deadLetterList, { queue, ...filters }, toError),
    call,
  );
}

export function previewLetters(source: Source, removal: Removal) {
  const { action, input } = parse(removal);
  return action.preview(source, input, call);
}

export function removeLetters(source: Source, removal: Removal) {
  const { action, input } = parse(removal);
  return action.apply(withoutSleep(source), input, call);
}

/** A redrive sleeps between two messages, which would never end on a manual clock. */
export function withoutSleep(source: Source): Source {
  const { clock } = source.backend;
  const awake = { now: () => clock.now(), alarm: clock.alarm.bind(clock), async sleep() {} };
  return { ...source, backend: { ...source.backend, clock: awake } };
}

function parse({ kind, ...request }: Removal) {
  const action: Action = kind === 'purge' ? purgeDeadLetters : redriveDeadLetters;
  const all = kind === 'purge' && request.id === undefined && { all: true };
  return { action, input: parseRequest(action, { ...all, ...request }, toError) };
}
