import { Pause, Play, Zap } from 'lucide-preact';
import type { VNode } from 'preact';
import { useOverlays } from '../shell/overlays.tsx';
import { FaultMenu, SampleMenu, TutorialMenu } from './menus.tsx';
import { usePlayground, useSend } from './use-playground.ts';

const jumps = [
  ['+10 s', 10],
  ['+1 min', 60],
  ['+1 day', 86_400],
] as const;

const clockFormat = new Intl.DateTimeFormat('en', {
  month: 'short',
  day: 'numeric',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});

/** The playground's part of the header: its clock, and the buttons that open its menus. */
export function PlaygroundControls() {
  const { answer } = usePlayground();
  const { showDialog } = useOverlays();
  const send = useSend();
  if (answer === undefined) return null;
  const { isRunning, samples, tutorials } = answer.data;
  const open = (menu: VNode) => () => showDialog(menu);
  return (
    <>
      <button type="button" class="end" onClick={() => send({ kind: isRunning ? 'pause' : 'run' })}>
        {isRunning ? <Pause /> : <Play />}
        {isRunning ? 'Pause' : 'Run'}
      </button>
      <time class="clock">{clockFormat.format(answer.now)}</time>
      <span class="joined">
        {jumps.map(([label, seconds]) => (
          <button key={label} type="button" onClick={() => send({ kind: 'advance', seconds })}>
            {label}
          </button>
        ))}
      </span>
      <button type="button" onClick={open(<FaultMenu />)}>
        <Zap />
        Inject a fault
      </button>
      {samples.length > 0 && (
        <button type="button" onClick={open(<SampleMenu samples={samples} />)}>
          Samples
        </button>
      )}
      {tutorials.length > 0 ? (
        <button type="button" onClick={open(<TutorialMenu tutorials={tutorials} />)}>
          Tutorials
        </button>
      ) : (
        <button type="button" onClick={() => send({ kind: 'reset' })}>
          Reset
        </button>
      )}
    </>
  );
}
