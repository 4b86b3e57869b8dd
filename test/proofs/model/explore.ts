/** A state machine that is small enough to visit every state. */
export interface Model<State> {
  readonly start: State;
  /** Returns the same key for equal states. */
  getKey(state: State): string;
  getTransitions(state: State): Iterable<Transition<State>>;
}

export interface Transition<State> {
  readonly description: string;
  readonly state: State;
  /** The invariants that this transition violates. */
  readonly violations: readonly string[];
}

interface SearchLimits {
  /** Ends the search once an invariant that starts with this text is violated. */
  readonly stopAt?: string;
  readonly maxSteps?: number | undefined;
}

interface Visit<State> {
  readonly state: State;
  readonly steps: number;
  readonly previous?: Visit<State>;
  readonly description: string;
}

/**
 * Visits every reachable state, breadth first, and returns the shortest trace for each violated invariant.
 *
 * The search does not continue behind a violation.
 */
export function explore<State>(
  model: Model<State>,
  { stopAt, maxSteps = Number.POSITIVE_INFINITY }: SearchLimits = {},
) {
  const queue: Visit<State>[] = [{ state: model.start, steps: 0, description: '' }];
  const knownKeys = new Set([model.getKey(model.start)]);
  const traces = new Map<string, readonly string[]>();
  let transitions = 0;

  function follow(previous: Visit<State>, { description, state, violations }: Transition<State>) {
    const visit = { state, steps: previous.steps + 1, previous, description };
    transitions += 1;
    for (const invariant of violations)
      if (!traces.has(invariant)) traces.set(invariant, buildTrace(visit));
    const key = model.getKey(state);
    if (violations.length > 0 || knownKeys.has(key)) return;
    knownKeys.add(key);
    queue.push(visit);
  }

  for (const visit of queue) {
    if (visit.steps >= maxSteps || (stopAt !== undefined && findTrace(traces, stopAt))) break;
    for (const transition of model.getTransitions(visit.state)) follow(visit, transition);
  }
  return { states: queue.length, transitions, traces };
}

function buildTrace<State>({ previous, description }: Visit<State>): readonly string[] {
  return previous === undefined ? [] : [...buildTrace(previous), description];
}

/** Returns the trace of the first violated invariant that starts with this text. */
export function findTrace(traces: ReadonlyMap<string, readonly string[]>, prefix: string) {
  return [...traces].find(([invariant]) => invariant.startsWith(prefix))?.[1];
}

/** Returns the names of the invariants that are false. */
export function listViolations(invariants: Readonly<Record<string, boolean>>): string[] {
  return Object.keys(invariants).filter((name) => !invariants[name]);
}
