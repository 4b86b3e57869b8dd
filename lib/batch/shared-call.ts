import { settingFailure } from '../core/failures/failure.ts';
import { hasTimeLeft, type MessageContext } from '../core/invocation/handler-context.ts';
import { type BatchResult, requireBatchResults } from './answers.ts';

/** A parsed message, and how `handleBatch` ended for it. */
export interface HandledMessage<Parsed> {
  readonly message: Parsed;
  readonly result: BatchResult;
}

interface SharedCallSettings<M, Parsed> {
  /** The messages that may take part, in order. */
  readonly candidates: readonly M[];
  /** Parses a message. If it throws or returns `undefined`, the message is left out. */
  read(message: M): Promise<Parsed | undefined>;
  /** Chooses among the messages that were read. It is called for each candidate, in order. */
  admit(message: M, parsed: Parsed | undefined): boolean;
  handleBatch(messages: Parsed[], context: MessageContext): Promise<unknown>;
  /** Reports that a call for several messages threw. Returns a result for all of them, or nothing to run each alone. */
  split(error: unknown, first: M, size: number, context: MessageContext): BatchResult | undefined;
}

/** Reading a message may take a request, and a backend sends this many at a time by default. */
const maxParallelReads = 50;

/**
 * One call of `handleBatch` across the groups of a batch, for a standard queue or a stream.
 *
 * The first message that starts makes the call for all. Each message is then processed as usual, but takes its result
 * from here. A message without one, for example because the call threw, gets a call of its own from its handler.
 */
export class SharedCall<M, Parsed> {
  readonly #settings: SharedCallSettings<M, Parsed>;
  readonly #candidates: ReadonlySet<M>;
  readonly #handled = new Map<M, HandledMessage<Parsed>>();
  #call: Promise<void> | undefined;
  #running: { members: ReadonlyMap<M, Parsed>; context: MessageContext } | undefined;

  constructor(settings: SharedCallSettings<M, Parsed>) {
    this.#settings = settings;
    this.#candidates = new Set(settings.candidates);
  }

  /** Starts the call or waits for it, and returns the message's result. Never throws. */
  async join(message: M, context: MessageContext): Promise<HandledMessage<Parsed> | undefined> {
    if (!this.#candidates.has(message)) return undefined;
    this.#call ??= this.#run(context);
    await this.#call;
    return this.#handled.get(message);
  }

  /** Whether a message has a result, or may still get one in time. */
  hasStarted(message: M): boolean {
    const running = this.#running;
    if (running === undefined) return this.#handled.has(message);
    return running.members.has(message) && running.context.isOpen();
  }

  async #run(context: MessageContext): Promise<void> {
    const members = await this.#readMembers(context);
    if (members.size === 0 || !hasTimeLeft(context)) return;
    this.#running = { members, context };
    const results = await this.#callOrSplit(members, context);
    this.#running = undefined;
    for (const [index, [member, message]] of [...members].entries()) {
      const result = results[index];
      if (result) this.#handled.set(member, { message, result });
    }
  }

  async #readMembers(context: MessageContext): Promise<ReadonlyMap<M, Parsed>> {
    const { candidates, read, admit } = this.#settings;
    const members = new Map<M, Parsed>();
    for (let at = 0; at < candidates.length && hasTimeLeft(context); at += maxParallelReads) {
      const portion = candidates.slice(at, at + maxParallelReads);
      const reads = await Promise.all(portion.map((message) => read(message).catch(() => {})));
      for (const [index, message] of portion.entries()) {
        const parsed = reads[index] as Parsed | undefined;
        if (admit(message, parsed) && parsed !== undefined) members.set(message, parsed);
      }
    }
    return members;
  }

  async #callOrSplit(
    members: ReadonlyMap<M, Parsed>,
    context: MessageContext,
  ): Promise<readonly (BatchResult | undefined)[]> {
    const { handleBatch, split } = this.#settings;
    const { size } = members;
    try {
      return requireBatchResults(await handleBatch([...members.values()], context), size);
    } catch (error) {
      if (size === 1) return [{ kind: 'threw', error }];
      const [first] = members.keys();
      return Array(size).fill(split(error, first as M, size, context));
    }
  }
}

/** Checks that the settings have exactly one of the two functions. @throws Failure `setting-invalid` */
export function checkHandleFunction(settings: {
  readonly handle?: unknown;
  readonly handleBatch?: unknown;
}): void {
  if (settings.handle === undefined && settings.handleBatch === undefined)
    throw settingFailure(
      'a handler needs a function: handle for one message at a time, or handleBatch for several',
    );
  const name = settings.handleBatch === undefined ? 'handle' : 'handleBatch';
  if (typeof settings[name] !== 'function')
    throw settingFailure(`${name} must be a function, got ${typeof settings[name]}`);
  if (name === 'handleBatch' && settings.handle !== undefined)
    throw settingFailure('a handler takes either handle or handleBatch. Remove one of them');
}
