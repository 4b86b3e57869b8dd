import type { JobId } from '../../core/ids.ts';
import { formatIsoTime, type Instant } from '../../core/time.ts';
import type { JobState } from '../../jobs/row/job-row.ts';
import { formatKey } from './format.ts';
import type { StatusFilter } from './jobs/filters.ts';

/** A sentence with links. The page renders its parts, and the command line prints it with {@link formatText}. */
export type Text = readonly TextPart[];

export type TextPart =
  | string
  /** A name from the user's code, such as that of a step or a failure. */
  | { readonly kind: 'code'; readonly text: string }
  | { readonly kind: 'link'; readonly text: string; readonly to: LinkTarget }
  /** The page shows it in the browser's time zone. */
  | { readonly kind: 'time'; readonly time: Instant };

/** The page of the console to which a link leads. */
export type LinkTarget =
  | { readonly kind: 'job'; readonly id: JobId }
  | {
      readonly kind: 'jobs';
      readonly status?: StatusFilter;
      readonly name?: string;
      readonly group?: string;
      readonly tenant?: string;
    }
  | { readonly kind: 'tenant'; readonly tenant: string }
  | { readonly kind: 'failures'; readonly name?: string }
  | { readonly kind: 'group' | 'limit' | 'schedule'; readonly name: string; readonly key: string }
  | { readonly kind: 'queue'; readonly name: string }
  | {
      readonly kind: 'schedules';
      readonly name?: string;
      readonly type?: 'dynamic';
      readonly problem?: 'overdue';
      readonly tenant?: string;
    }
  | { readonly kind: 'groups' | 'limits' | 'queues' | 'events' };

/**
 * Builds a text from a template, as in say`It failed with ${code(name)}.` The values `undefined` and `false` add
 * nothing.
 */
export function say(
  strings: TemplateStringsArray,
  ...values: readonly (Text | TextPart | undefined | false)[]
): Text {
  const parts: TextPart[] = [];
  for (const part of strings.flatMap((text, i) => [text, values[i] || []].flat())) {
    const last = parts.at(-1);
    if (typeof part === 'string' && typeof last === 'string') parts[parts.length - 1] = last + part;
    else if (part !== '') parts.push(part);
  }
  return parts;
}

export const code = (text: string): TextPart => ({ kind: 'code', text });

export const link = (text: string, to: LinkTarget): TextPart => ({ kind: 'link', text, to });

export function linkJob(job: Pick<JobState, 'id' | 'key'>): TextPart {
  return link(formatKey(job), { kind: 'job', id: job.id });
}

export const linkTenant = (tenant: string): TextPart => link(tenant, { kind: 'tenant', tenant });

export const time = (instant: Instant): TextPart => ({ kind: 'time', time: instant });

/** Leaves out the sentences whose condition was false. */
export function listPresent(...sentences: readonly (Text | undefined | false)[]): readonly Text[] {
  return sentences.filter((sentence) => typeof sentence === 'object');
}

/** Joins sentences with spaces, and leaves out the missing ones. */
export function joinSentences(...sentences: readonly (Text | undefined | false)[]): Text {
  const present = sentences.filter((sentence) => sentence && sentence.length > 0) as Text[];
  return say`${present.flatMap((sentence, i) => (i === 0 ? sentence : [' ', ...sentence]))}`;
}

/** For example `a, b and c`, or `a, b, c and 4 more` if there are more than `max` parts. */
export function listParts(parts: readonly TextPart[], word: 'and' | 'or' = 'and', max = 4): Text {
  const kept = max - 1;
  const shown =
    parts.length > max ? [...parts.slice(0, kept), `${parts.length - kept} more`] : parts;
  const getSeparator = (i: number) => (i === shown.length - 1 ? ` ${word} ` : ', ');
  return say`${shown.flatMap((part, i) => (i === 0 ? [part] : [getSeparator(i), part]))}`;
}

export function formatText(text: Text): string {
  const formatPart = (part: TextPart) => {
    if (typeof part === 'string') return part;
    if (part.kind === 'time') return formatIsoTime(part.time);
    return part.kind === 'code' ? `"${part.text}"` : part.text;
  };
  return text.map(formatPart).join('');
}
