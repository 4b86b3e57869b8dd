/*
 * The *fields* of which an operation's input consists. Each is a Valibot schema with a `FieldInfo` as its metadata, from
 * which the command line makes a flag, and the web console an input element. A field accepts the text that an operator
 * types. Wrap it in `v.optional` unless it is required.
 *
 * Its error message follows the field's name, as in `--limit must be an integer of at least 1, got "x"`.
 */

import * as v from 'valibot';
import { fatal } from '../../core/failures/failure.ts';
import {
  days,
  formatIsoTime,
  hours,
  type Instant,
  minutes,
  parseIsoTime,
  seconds,
} from '../../core/time.ts';
import { parseForeignJson, tryParseJson } from '../../core/values/json.ts';

export interface FieldInfo {
  /** A `body` is a long text. The command line reads a `body` or `json` from a file if it is given `@FILE`. */
  readonly kind: 'text' | 'body' | 'json' | 'choice' | 'time' | 'count' | 'flag';
  /** The field's name in the web console, such as `Group`. */
  readonly label: string;
  /** The field's line in `--help`, such as `only jobs of this group`. */
  readonly help: string;
  /** What stands for the value in `--help`, such as `KEY` in `--group KEY`. */
  readonly placeholder?: string;
  readonly choices?: readonly string[] | undefined;
  /** Whether the value is only recorded, so that it can't change what an action does. @default false */
  readonly isNote?: boolean;
}

type Wording = Omit<FieldInfo, 'kind' | 'choices'>;

const quote = ({ input }: { readonly input: unknown }): string =>
  JSON.stringify(typeof input === 'string' ? input.slice(0, 80) : input);

const text = v.string('must be a text');
const filledText = v.pipe(text, v.nonEmpty('must not be empty'));

/** Refuses an empty text, because as a filter it would select something that the operator hasn't named. */
export function textField(wording: Wording) {
  return v.pipe(filledText, v.metadata({ ...wording, kind: 'text' }));
}

/** An optional text that narrows a list or an action. */
export function filterField(wording: Wording) {
  return v.optional(textField(wording));
}

export function bodyField(wording: Wording) {
  return v.pipe(filledText, v.metadata({ ...wording, kind: 'body' }));
}

/** An optional reason for an action. */
export function reasonField(help: string) {
  const info = { kind: 'text', label: 'Reason', help, placeholder: 'TEXT', isNote: true };
  return v.optional(v.pipe(text, v.metadata(info)));
}

export function jsonField(wording: Wording) {
  const parse = (json: string) => tryParseJson(json, parseForeignJson);
  return v.pipe(
    text,
    v.check(
      (json) => parse(json) !== undefined,
      (issue) => `must be JSON such as {"id":"7"}, got ${String(issue.input).slice(0, 80)}`,
    ),
    v.transform((json): unknown => parse(json)),
    v.metadata({ placeholder: 'JSON', ...wording, kind: 'json' }),
  );
}

export function choiceField<const Choice extends string>(
  choices: readonly Choice[],
  wording: Wording,
) {
  return v.pipe(
    v.picklist(choices, (issue) => `must be one of ${choices.join(', ')}, got ${quote(issue)}`),
    v.metadata({ ...wording, kind: 'choice', choices }),
  );
}

/** An integer from 1 to `max`. */
export function countField(wording: Wording, max?: number) {
  const bounds = max === undefined ? 'of at least 1' : `from 1 to ${max}`;
  return v.pipe(
    text,
    v.check(
      (digits) => /^\d+$/.test(digits) && Number(digits) >= 1 && Number(digits) <= (max ?? 1e15),
      (issue) => `must be an integer ${bounds}, got ${quote(issue)}`,
    ),
    v.transform(Number),
    v.metadata({ placeholder: 'N', ...wording, kind: 'count' }),
  );
}

/** A flag is `false` unless it is set. An address can only hold text, so `"true"` sets it too. */
export function flagField(wording: Wording) {
  const flag = v.pipe(
    v.union([v.boolean(), v.literal('true')], 'must be true or false'),
    v.transform((value) => value !== false),
    v.metadata({ ...wording, kind: 'flag' }),
  );
  return v.optional(flag, false);
}

/** An age, such as `2h`, or an ISO time with a time zone. It stays a text, so pass it to {@link resolveTime}. */
function timeField(wording: Wording) {
  return v.pipe(
    text,
    v.check(
      (time) => resolveTime(time, 0 as Instant) !== undefined,
      (issue) =>
        `must be an age such as 15m, 2h or 3d, or a time such as 2026-12-01T13:00Z, got ${quote(issue)}`,
    ),
    v.metadata({ placeholder: 'TIME', ...wording, kind: 'time' }),
  );
}

/** The optional filters `since` and `until`. `event` is the verb for their help, such as `failed`. */
export function periodFields(event: string) {
  const since = `only what ${event} since then, such as 15m, 2h, 3d or 2026-12-01T13:00Z`;
  return {
    since: v.optional(timeField({ label: 'Since', help: since })),
    until: v.optional(timeField({ label: 'Until', help: `only what ${event} before this time` })),
  };
}

/** The values of the {@link periodFields}. */
interface TypedPeriod {
  readonly since?: string | undefined;
  readonly until?: string | undefined;
}

/** @throws Failure `usage-wrong` if the period is empty, which is easy to get wrong with two ages */
export function resolvePeriod(
  period: TypedPeriod,
  now: Instant,
): Record<'since' | 'until', Instant | undefined> {
  const [since, until] = [resolveTime(period.since, now), resolveTime(period.until, now)];
  if (since === undefined || until === undefined || since < until) return { since, until };
  throw fatal(
    'usage-wrong',
    `no time is both since ${period.since} and before ${period.until}. Let the period begin earlier than it ends`,
  );
}

/** Returns the time that the value of a {@link timeField} stands for. */
export function resolveTime(time: string | undefined, now: Instant): Instant | undefined {
  if (time === undefined) return undefined;
  const [, count, unit = ''] = /^(\d{1,4}(?:\.\d+)?)([smhd])$/.exec(time) ?? [];
  const toDuration = { s: seconds, m: minutes, h: hours, d: days }[unit];
  if (toDuration !== undefined) return (now - toDuration(Number(count))) as Instant;
  return /^\d{4}-\d\d-\d\dT.+(Z|[+-]\d\d:\d\d)$/.test(time) ? parseIsoTime(time) : undefined;
}

/** Turns ages into ISO times, so that they mean the same when an action is applied or a command is pasted later. */
export function pinPeriod(
  period: TypedPeriod,
  now: Instant,
): Record<'since' | 'until', string | undefined> {
  function pin(time: string | undefined): string | undefined {
    const instant = resolveTime(time, now);
    return instant === undefined ? undefined : formatIsoTime(instant);
  }
  return { since: pin(period.since), until: pin(period.until) };
}
