import { styleText } from 'node:util';
import { escapeControlCharacters } from '../../core/values/control-characters.ts';

/** Usually `process.stderr`. */
export interface ProgressStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  write(text: string): unknown;
}

interface ProgressSettings {
  readonly stream: ProgressStream;
  /** `NO_COLOR` turns colours off (no-color.org), and `TERM=dumb` turns the live line off. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

const eraseLine = '\r\u001b[K';
const secondsBetweenLogLines = 10;

/** Runs a task and shows how long it has taken so far. */
export async function withProgress<T>(
  name: string,
  settings: ProgressSettings,
  task: (progress: Progress) => Promise<T>,
): Promise<T> {
  const progress = new Progress(name, settings);
  try {
    return await task(progress);
  } finally {
    progress.end();
  }
}

/**
 * Shows the progress of a task that takes longer than a second.
 *
 * A terminal gets one live line. Any other stream gets a new line every ten seconds, which starts with `...`,
 * unless the task has printed something itself in that time.
 */
export class Progress {
  readonly #name: string;
  readonly #stream: ProgressStream;
  readonly #isLive: boolean;
  readonly #hasColor: boolean;
  readonly #timer: NodeJS.Timeout;
  #seconds = 0;
  #hasOtherOutput = false;
  #isPaused = false;
  #getDetail = (): string => '';

  constructor(name: string, { stream, env }: ProgressSettings) {
    this.#name = name;
    this.#stream = stream;
    this.#isLive = stream.isTTY === true && env['TERM'] !== 'dumb';
    this.#hasColor = !env['NO_COLOR'];
    // The timer must not keep the process alive.
    this.#timer = setInterval(() => this.#tick(), 1_000).unref();
  }

  /** Sets the text after the task's name. `getDetail` is called for each line, so it can read a counter. */
  setDetail(getDetail: () => string): void {
    this.#getDetail = getDetail;
  }

  /** Erases the live line so that other output can be written. The line returns within a second. */
  clear(): void {
    this.#hasOtherOutput = true;
    if (this.#isLive && this.#seconds > 0) this.#stream.write(eraseLine);
  }

  /** Shows nothing while the task runs, such as a question to the user. */
  async pauseFor<T>(task: () => Promise<T>): Promise<T> {
    this.clear();
    this.#isPaused = true;
    return task().finally(() => {
      this.#isPaused = false;
    });
  }

  end(): void {
    clearInterval(this.#timer);
    this.clear();
    this.#seconds = 0;
  }

  #tick(): void {
    if (this.#isPaused) return;
    this.#seconds += 1;
    if (this.#isLive) this.#stream.write(`${eraseLine}${this.#formatLiveLine()}`);
    else if (this.#seconds === 1 || this.#seconds % secondsBetweenLogLines === 0) {
      if (!this.#hasOtherOutput) this.#stream.write(`${this.#formatLine()}\n`);
      this.#hasOtherOutput = false;
    }
  }

  #formatLiveLine(): string {
    // A line that wraps can't be erased. Some terminals report a width of 0.
    const line = this.#formatLine().slice(0, (this.#stream.columns || 80) - 1);
    return this.#hasColor ? styleText('dim', line, { validateStream: false }) : line;
  }

  #formatLine(): string {
    const detail = escapeControlCharacters(this.#getDetail());
    return `... ${this.#name}${detail === '' ? '' : `: ${detail}`} (${this.#seconds} s)`;
  }
}
