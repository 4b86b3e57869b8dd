/*
 * Publishes old events from the jobs' rows to the SNS topic again. A replay of more than one job scans the jobs table,
 * so only the command line can make one.
 */

import { fatal, unavailable } from '../../../core/failures/failure.ts';
import { durations } from '../../../core/resources/timeouts-and-sizes.ts';
import { busConsumerName } from '../../../core/stored/names.ts';
import { elapsed } from '../../../core/time.ts';
import {
  prepareReplay,
  type ReplayReport,
  type ReplaySettings,
} from '../../../jobs/outbox/replay.ts';
import { type ActionOutcome, formatCommand } from '../action.ts';
import { pinPeriod } from '../fields.ts';
import { formatCount, formatError, formatNumber } from '../format.ts';
import { checkJobName, findJob } from '../jobs/find-job.ts';
import { isJobId } from '../jobs/rows.ts';
import type { ActionPreview, Call } from '../operation.ts';
import type { Source } from '../source.ts';
import { code, joinSentences, listParts, listPresent, say, type Text } from '../text.ts';
import { refuseName } from '../unknown-name.ts';

type TextField = 'name' | 'key' | 'group' | 'since' | 'until' | 'for' | 'as';

export interface ReplayRequest extends Readonly<Partial<Record<TextField, string | undefined>>> {
  readonly rate: number;
  /** How many events the preview has counted. */
  readonly events?: number | undefined;
  /** Sends the events that the preview has selected, without a second scan. Only the command line can pass it on. */
  readonly send?: SendReplay | undefined;
}

export type SendReplay = () => Promise<ReplayReport>;

type Reported<Result> = Result & { readonly report?: ReplayReport };

/** Marks a name in --for that we can't check, such as that of a consumer in another stack. */
const externalPrefix = /^external:/;

export async function previewReplay(
  source: Source,
  request: ReplayRequest,
  { caller }: Call,
): Promise<Reported<ActionPreview<Omit<ReplayRequest, 'rate'>>>> {
  const button = 'Replay';
  if (caller === 'console' && !namesOneJob(request)) {
    const effects = [explainOneJob(source, request)];
    return { title: 'Replay old events?', button, effects, isPossible: false };
  }
  const { report, effects, period, send } = await selectEvents(source, request);
  return {
    title: `Replay ${formatCount(report.events, 'event')}?`,
    button,
    effects,
    isPossible: report.events > 0,
    pins: { ...period, events: report.events, send },
    report,
  };
}

export async function applyReplay(
  source: Source,
  request: ReplayRequest,
  { caller }: Call,
): Promise<Reported<ActionOutcome>> {
  if (request.send !== undefined) return describeOutcome(await request.send());
  if (caller === 'console' && !namesOneJob(request))
    return { kind: 'refused', message: explainOneJob(source, request) };
  const { report, send } = await selectEvents(source, request);
  if (report.events === (request.events ?? report.events)) return describeOutcome(await send());
  const message = say`Nothing was sent, because the job's events have changed since the preview.`;
  return { kind: 'stale', message };
}

const namesOneJob = ({ name, key }: ReplayRequest): boolean =>
  name !== undefined && (key !== undefined || isJobId(name));

function explainOneJob(source: Source, request: ReplayRequest): Text {
  const { name, key, group, since, until, as, rate } = request;
  if (key !== undefined) return say`Choose the name of the job with this key.`;
  const start = since ?? (group === undefined ? 'TIME' : undefined);
  const flags = { group, since: start, until, for: request.for, as, rate: String(rate) };
  const command = formatCommand(source, 'outbox replay', name ? [name] : [], flags);
  return say`Fill in the name and the key of one job. A replay of many jobs scans the whole jobs table, so run it in your terminal with ${code(command)}.`;
}

/** Selects the events without sending them, and says what a replay of them would cause. */
async function selectEvents(source: Source, request: ReplayRequest) {
  const { key, group, as, rate } = request;
  const now = source.backend.clock.now();
  const period = pinPeriod(request, now);
  // The request selects either one job, or all jobs with a name.
  const job = namesOneJob(request) ? (await findJob(source, [request.name, key])).id : undefined;
  const name = job === undefined ? request.name : undefined;
  if (name !== undefined) await checkJobName(source, name);
  const named = request.for?.split(',');
  const warning = checkConsumers(source, named ?? []);
  const settings = { for: named?.map((each) => each.replace(externalPrefix, '')), as, rate };
  const replay = await prepareReplay(source.backend, { job, group, name, ...period }, settings);
  const report = replay.preview;
  // `recordRetention` is the 36 days for which a consumer remembers an event.
  const hasForgottenEvents = elapsed(replay.firstEventTime ?? now, now) > durations.recordRetention;
  if (hasForgottenEvents && named === undefined) throw createUnnamedFailure(source, report);
  const effects = listPresent(warning, ...listEffects(report, { ...settings, hasForgottenEvents }));
  const send = () =>
    replay.send().catch((cause: unknown) => {
      throw unavailable(
        'replay-interrupted',
        `the replay stopped after it had sent at least ${formatNumber(replay.countSent())} of ${countEvents(report)}: ${formatError(cause)}. ${repeatAdvice}`,
        { cause },
      );
    });
  return { report, effects, period, send };
}

/**
 * Checks the names in --for, because with a misspelled name, all consumers would skip the replay. Returns a warning if
 * a name can't be checked.
 */
function checkConsumers(source: Source, names: readonly string[]): Text | undefined {
  const known = listConsumers(source);
  const unknown = names.find((name) => !known.includes(name) && !externalPrefix.test(name));
  if (unknown === undefined) return undefined;
  // If the deployment lists none of the user's consumers, we can't tell whether the name is wrong, so we only warn.
  // `busConsumerName` doesn't count, because it is lanekeeper's own consumer, which forwards events to EventBridge.
  if (known.some((name) => name !== busConsumerName)) throw refuseName('consumer', unknown, known);
  return say`The name ${code(unknown)} in --for can't be checked, because this deployment doesn't list its consumers. Check the spelling yourself, because a consumer whose name is misspelled will skip the replay.`;
}

function listConsumers({ catalog }: Source): readonly string[] {
  return catalog.queues.filter(({ kind }) => kind === 'consumer').map(({ name }) => name);
}

/** Refuses to give events that the consumers have forgotten to all of them. */
function createUnnamedFailure(source: Source, preview: ReplayReport): Error {
  const consumers = listConsumers(source);
  const choices = consumers.length > 0 ? ` (this deployment has ${consumers.join(', ')})` : '';
  return fatal(
    'replay-invalid',
    `this would replay ${countEvents(preview)} to every consumer, including events that are older than 36 days. Consumers have forgotten those, so they would repeat their work, such as sending emails. Nothing was sent. Pass a later --since, or name only the consumers that need the old events with --for${choices}. For a subscriber outside this deployment, write --for external:NAME`,
  );
}

const noEvents = 'No published event matches, so there is nothing to replay.';

const repeatAdvice =
  'Repeat the replay after the cause is fixed. Consumers recognize duplicates by their ids';

const otherSubscribers =
  'Other subscribers of the topic, such as the targets of an event bus, must skip duplicates themselves.';

interface ReplayDetails extends ReplaySettings {
  /** Whether some events are so old that a consumer no longer knows that it has processed them. */
  readonly hasForgottenEvents: boolean;
}

function listEffects(report: ReplayReport, details: ReplayDetails): readonly Text[] {
  const { for: consumers, as: label, hasForgottenEvents } = details;
  const gaps = listGaps(report);
  if (report.events === 0) return [say`${noEvents}`, ...gaps];
  return listPresent(
    label !== undefined &&
      say`Because of --as, a consumer's handler runs again even for events that it has already processed. For example, it may send an email twice.`,
    label === undefined &&
      hasForgottenEvents &&
      say`Some events are older than 36 days, so a consumer may have forgotten them, and its handler then runs again. For example, it may send an email twice.`,
    say`A replayed event arrives after newer events, so a handler that saves the latest state can overwrite newer data.`,
    consumers === undefined
      ? say`This publishes ${countEvents(report)} again, for all consumers. To choose the consumers, name them with --for.`
      : say`This publishes ${countEvents(report)} again, and tells all consumers except ${listParts(consumers.map(code))} to skip the replay.`,
    label === undefined
      ? say`A consumer skips the events that it has processed in the last 36 days. To make it repeat those too, add ${consumers === undefined && '--for CONSUMER and '}--as LABEL, with a label of your choice. ${otherSubscribers}`
      : say`If you repeat this replay with --as ${label} within 36 days, the handler skips the events that it has already repeated. ${otherSubscribers}`,
    ...gaps,
  );
}

/** Says which events the replay can't include. */
function listGaps({ incomplete, unreadable }: ReplayReport): readonly Text[] {
  return listPresent(
    unreadable > 0 &&
      say`The replay leaves out ${formatCount(unreadable, 'job')} that lanekeeper can't read. The saved data is either malformed or from a newer version of lanekeeper.`,
    incomplete.length > 0 &&
      say`The replay leaves out the earliest events of at least ${formatCount(incomplete.length, 'job')}, because those events are no longer stored. One such job is ${incomplete[0]}.`,
  );
}

function countEvents({ events, jobs }: ReplayReport): string {
  return `${formatCount(events, 'event')} from ${formatCount(jobs, 'job')}`;
}

function describeOutcome(report: ReplayReport): Reported<ActionOutcome> {
  const { sent, unsent, erased, unreadable } = report;
  const [first] = unsent;
  const message = joinSentences(
    say`Sent ${formatNumber(sent)} of ${countEvents(report)}.`,
    first &&
      say`Could not send ${formatCount(unsent.length, 'event')}, starting with ${first.event} of group ${first.group}. ${repeatAdvice}.`,
    erased > 0 && say`Skipped ${formatCount(erased, 'event')} erased during the replay.`,
    ...listGaps(report),
  );
  return { kind: unsent.length + unreadable === 0 ? 'done' : 'refused', message, report };
}
