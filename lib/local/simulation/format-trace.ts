import type { Instant } from '../../core/time.ts';
import type { TraceLine } from './trace.ts';

const maxDiagramLines = 150;

export function selectKeyLines(lines: readonly TraceLine[]): readonly TraceLine[] {
  return lines.filter((line) => !line.isDetail);
}

export function formatTrace(lines: readonly TraceLine[], start = lines[0]?.time): string {
  const texts = lines.map(({ time, actor, target, text }) => {
    const participants = target === undefined ? actor : `${actor} → ${target}`;
    return `${formatElapsed(time, start)} ${participants}: ${text}`;
  });
  return texts.join('\n');
}

/** Formats the time since `start` as `hh:mm:ss.mmm`. The hours can exceed 24. */
function formatElapsed(time: Instant, start = time): string {
  // A worker whose clock is behind can report a time before the start.
  if (time < start) return `-${formatElapsed(start, time)}`;
  const ms = time - start;
  const pad = (value: number) => String(Math.floor(value)).padStart(2, '0');
  const seconds = ((ms % 60_000) / 1_000).toFixed(3).padStart(6, '0');
  return `${pad(ms / 3_600_000)}:${pad((ms / 60_000) % 60)}:${seconds}`;
}

/** Formats a trace as a Mermaid sequence diagram. A long trace is cut, but keeps its last line with the violation. */
export function formatDiagram(lines: readonly TraceLine[]): string {
  const keyLines = selectKeyLines(lines);
  const omitted = Math.max(0, keyLines.length - maxDiagramLines);
  const participants: string[] = [];
  function getId(name: string): string {
    if (!participants.includes(name)) participants.push(name);
    return `P${participants.indexOf(name) + 1}`;
  }
  function formatLine({ time, actor, target, text }: TraceLine): string {
    if (actor === 'FAILED') {
      const span =
        participants.length > 1 ? `P1,P${participants.length}` : getId(participants[0] ?? 'run');
      return `Note over ${span}: FAILED: ${sanitize(text)}`;
    }
    const label = `${formatElapsed(time, lines[0]?.time)} ${sanitize(text)}`;
    if (target === undefined) return `Note over ${getId(actor)}: ${label}`;
    return `${getId(actor)}->>${getId(target)}: ${label}`;
  }

  const body = keyLines.toSpliced(maxDiagramLines - 1, omitted).map(formatLine);
  if (omitted > 0) body.push(`%% ${omitted} lines left out`);
  const header = participants.map((name) => `participant ${getId(name)} as ${sanitize(name)}`);
  return ['sequenceDiagram', ...header, ...body].join('\n  ');
}

/** Removes the characters that Mermaid would read as syntax. */
function sanitize(text: string): string {
  return text.replaceAll(/[;#\r\n]/g, ' ').slice(0, 200);
}

/** Describes the first line at which two traces differ, if any. */
export function compareTraces(
  first: readonly TraceLine[],
  second: readonly TraceLine[],
): string | undefined {
  const fields = ['time', 'actor', 'target', 'text'] as const;
  const format = (line?: TraceLine) => (line ? formatTrace([line], first[0]?.time) : 'missing');
  for (let i = 0; i < Math.max(first.length, second.length); i++)
    if (fields.some((field) => first[i]?.[field] !== second[i]?.[field]))
      return `line ${i + 1} was "${format(first[i])}" and then "${format(second[i])}"`;
  return undefined;
}
