/*
 * Prints the events of `lanekeeper dev` for a person to read.
 *
 * A busy or broken job would flood the terminal, so we limit the lines about outcomes. For each job, queue or consumer,
 * we print each distinct error once, and a few outcomes without an error. We only count further outcomes, and print
 * those numbers every 30 seconds in a *summary*, such as "40 succeeded and 2 cancelled".
 */

import { relative } from 'node:path';
import { styleText } from 'node:util';
import { assertNever } from '../../core/assert-never.ts';
import type { Clock } from '../../core/ports/clock.ts';
import { addDuration, seconds, toDate } from '../../core/time.ts';
import { escapeControlCharacters } from '../../core/values/control-characters.ts';
import { type CommandStyle, completeCommands, formatCommand } from '../operations/action.ts';
import { formatCount, formatNumber } from '../operations/format.ts';
import type { AttemptReport, DevEvent, Reload } from './events.ts';

export interface TerminalSettings extends CommandStyle {
  readonly clock: Clock;
  readonly cwd: string;
  readonly hasColor: boolean;
  getColumns(): number;
  write(stream: 'stdout' | 'stderr', text: string): void;
}

type Color = 'green' | 'yellow' | 'red' | 'cyan' | 'dim';
type Counts = Partial<Record<AttemptReport['outcome'], number>>;

const summaryInterval = seconds(30);
/** How many outcomes without an error we print for each job, queue or consumer, before we only count them. */
const maxLinesWithoutError = 5;
const indent = ' '.repeat('00:00:00  '.length);

/** Each outcome's color, and its wording in a summary. The outcomes are ordered from harmless to worst. */
const styles: Readonly<
  Record<AttemptReport['outcome'], { color: Color; count(n: number): string }>
> = {
  succeeded: { color: 'green', count: (n) => `${formatNumber(n)} succeeded` },
  waiting: { color: 'cyan', count: (n) => `${formatNumber(n)} began to wait` },
  cancelled: { color: 'cyan', count: (n) => `${formatNumber(n)} cancelled` },
  superseded: { color: 'dim', count: (n) => `${formatNumber(n)} superseded` },
  skipped: { color: 'cyan', count: (n) => formatCount(n, 'duplicate') },
  retrying: { color: 'yellow', count: (n) => formatCount(n, 'more attempt') },
  caught: { color: 'yellow', count: (n) => formatCount(n, 'failed step') },
  failed: { color: 'red', count: (n) => formatCount(n, 'failed job') },
  blocked: { color: 'red', count: (n) => formatCount(n, 'more blocking failure') },
  'dead-lettered': { color: 'red', count: (n) => formatCount(n, 'dead letter') },
};

/** Tracks the outcomes of one job, queue or consumer that have the same error, or that have no error. */
interface Tally {
  readonly name: string;
  readonly errorName: string | undefined;
  /** How many of these outcomes we have printed individually. */
  printed: number;
  /** Whether we have printed the command that unblocks a group. */
  hasShownCommand: boolean;
  /** The numbers of outcomes that we have left out since the last summary. */
  unprinted: Counts;
}

export class Terminal implements Disposable {
  readonly #settings: TerminalSettings;
  readonly #tallies = new Map<string, Tally>();
  readonly #shownProblems = new Set<string>();
  #cancelSummary: (() => void) | undefined;
  #lastLine = '';
  #hasStarted = false;

  constructor(settings: TerminalSettings) {
    this.#settings = settings;
  }

  /** Prints the startup message, once the project's code is running. */
  showStart(lines: readonly string[]): void {
    this.#hasStarted = true;
    this.#shownProblems.clear();
    this.#write('stdout', lines.map(escapeControlCharacters));
  }

  show(event: DevEvent): void {
    switch (event.kind) {
      case 'outcome':
        this.#showOutcome(event);
        break;
      case 'reloaded':
        this.#showReload(event);
        break;
      case 'load-failed':
        if (event.name === 'config') this.#showBrokenConfig(event.reason);
        else this.#showProblem(event.name, 'red', `can't be loaded\n${event.reason}`);
        break;
      case 'invocation-failed':
      case 'source-failed':
        this.#showProblem(event.name, 'red', `failed\n${event.reason}`);
        break;
      case 'warning':
        this.#showProblem(event.name, 'yellow', event.reason);
        break;
      case 'worker-crashed':
        this.#print('worker', 'red', `${event.pid} ended unexpectedly (${event.reason})`);
        break;
      case 'output':
        this.#write(event.stream, [event.line]);
        break;
      case 'worker-started':
        break;
      default:
        assertNever(event);
    }
  }

  /** Replaces the status line, which stays below all other output. Call this only if stdout is a real terminal. */
  setLastLine(line: string): void {
    this.#eraseLastLine();
    this.#lastLine = line;
    this.#drawLastLine();
  }

  [Symbol.dispose](): void {
    this.#showSummary();
    this.#cancelSummary?.();
    this.setLastLine('');
  }

  #getTally({ name, outcome, error }: AttemptReport): Tally {
    // Superseded jobs have their own tally. Otherwise a burst would use up the lines, and hide the one job that runs.
    const key = `${name} ${outcome === 'superseded' ? outcome : error?.id}`;
    const tally = this.#tallies.get(key) ?? {
      name,
      errorName: error?.name,
      printed: 0,
      hasShownCommand: false,
      unprinted: {},
    };
    this.#tallies.set(key, tally);
    return tally;
  }

  #showOutcome(report: AttemptReport): void {
    const { name, outcome, text, error, group } = report;
    const tally = this.#getTally(report);
    this.#scheduleSummary();
    // `group` is only set if this failure blocks a group.
    const command = group && formatCommand(this.#settings, 'groups retry', [name, group]);
    // We may have printed this error while its job was still retrying. If the error now blocks a group, we print
    // another line despite the limit, because the developer needs the command that unblocks the group.
    const isFirstBlock = command !== undefined && !tally.hasShownCommand;
    const maxLines = error ? 1 : maxLinesWithoutError;
    if (tally.printed >= maxLines && !isFirstBlock) {
      tally.unprinted[outcome] = (tally.unprinted[outcome] ?? 0) + 1;
      return;
    }
    const lines = [text];
    if (error && tally.printed === 0) lines.push(completeCommands(this.#settings, error.text));
    if (command) lines.push(`To continue: ${command}`);
    this.#print(name, styles[outcome].color, lines.filter(Boolean).join('\n'));
    tally.printed += 1;
    tally.hasShownCommand ||= isFirstBlock;
  }

  /** Schedules the next summary, unless one is already scheduled. Summaries repeat until one is empty. */
  #scheduleSummary(): void {
    const { clock } = this.#settings;
    this.#cancelSummary ??= clock.alarm(addDuration(clock.now(), summaryInterval), () => {
      this.#cancelSummary = undefined;
      if (this.#showSummary()) this.#scheduleSummary();
    });
  }

  /** Prints a line for each tally that has unprinted outcomes, and returns whether there were any. */
  #showSummary(): boolean {
    let hasPrinted = false;
    for (const tally of this.#tallies.values()) {
      const { name, errorName, unprinted } = tally;
      const outcomes = (Object.keys(styles) as (keyof Counts)[]).filter((each) => unprinted[each]);
      const worst = outcomes.at(-1);
      if (worst === undefined) {
        // We have left nothing out since the last summary, so outcomes without an error may get their own lines again.
        if (errorName === undefined) tally.printed = 0;
        continue;
      }
      const parts = outcomes.map((outcome) => styles[outcome].count(unprinted[outcome] ?? 0));
      const text = new Intl.ListFormat('en-GB').format(parts);
      this.#print(name, styles[worst].color, errorName ? `${text} with that ${errorName}` : text);
      tally.unprinted = {};
      hasPrinted = true;
    }
    return hasPrinted;
  }

  /** Reports a reload. We also forget what we have printed, so that an error shows again if the edit didn't fix it. */
  #showReload({ files, added, removed }: Reload): void {
    this.#showSummary();
    this.#tallies.clear();
    this.#shownProblems.clear();
    const paths = files.map((file) => relative(this.#settings.cwd, file));
    const changes = [
      paths.length > 3 ? formatCount(paths.length, 'file') : paths.join(', '),
      added.length > 0 && `added ${added.join(', ')}`,
      removed.length > 0 && `removed ${removed.join(', ')}`,
    ];
    this.#print('reloaded', 'cyan', changes.filter(Boolean).join(', '));
  }

  #showBrokenConfig(reason: string): void {
    const text = this.#hasStarted
      ? 'reload failed, so the last good code keeps running'
      : "your code can't be loaded, so dev waits for you to save a fix";
    this.#print('', 'red', `${text}\n${reason}`);
  }

  /** Prints a problem only once, because every worker reports it, and some problems recur every second. */
  #showProblem(name: string, color: Color, text: string): void {
    const key = `${name} ${text}`;
    if (!this.#shownProblems.has(key))
      this.#print(name, color, completeCommands(this.#settings, text));
    this.#shownProblems.add(key);
  }

  /** Prints the time, the name and the first line of the text. Any further lines are indented below. */
  #print(name: string, color: Color, text: string): void {
    const time = toDate(this.#settings.clock.now()).toTimeString().slice(0, 8);
    const [first = '', ...others] = text.split('\n').map(escapeControlCharacters);
    const label = name && `${name.padEnd(8)}  `;
    this.#write('stdout', [
      `${this.#paint('dim', time)}  ${label}${this.#paint(color, first)}`,
      ...others.map((line) => `${indent}${line}`.trimEnd()),
    ]);
  }

  #write(stream: 'stdout' | 'stderr', lines: readonly string[]): void {
    this.#eraseLastLine();
    this.#settings.write(stream, lines.map((line) => `${line}\n`).join(''));
    this.#drawLastLine();
  }

  #eraseLastLine(): void {
    // Move the cursor to the start of the line, and clear the line with an ANSI escape sequence.
    if (this.#lastLine) this.#settings.write('stdout', '\r\u001b[K');
  }

  #drawLastLine(): void {
    // Cut the line to the terminal's width, because we couldn't erase a line that wraps.
    const line = this.#lastLine.slice(0, this.#settings.getColumns() - 1);
    if (line) this.#settings.write('stdout', this.#paint('dim', line));
  }

  #paint(color: Color, text: string): string {
    return this.#settings.hasColor ? styleText(color, text, { validateStream: false }) : text;
  }
}
