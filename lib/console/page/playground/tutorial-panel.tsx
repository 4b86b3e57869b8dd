import { Check, Play } from 'lucide-preact';
import type { PlaygroundRequest } from '../../playground/requests.ts';
import { Activity } from './activity.tsx';
import { type PlaygroundState, usePlayground, useSend } from './use-playground.ts';

type Tutorial = PlaygroundState['tutorials'][number];

/** Shows the current step of a tutorial above every page, and the last thing that has happened. */
export function TutorialPanel() {
  const { progress, tutorials = [], activity = [] } = usePlayground().answer?.data ?? {};
  const send = useSend();
  const tutorial = progress && tutorials[progress.index];
  if (progress === undefined || tutorial === undefined) return null;
  const step = tutorial.steps[progress.stepIndex];
  const [label, request]: Button = step
    ? [step.button, { kind: 'next-step' }]
    : findNext(tutorials, progress.index);
  return (
    <section class="card tutorial" aria-label="Tutorial">
      <div class="heading">
        <h2>{tutorial.title}</h2>
        <Steps steps={tutorial.steps} current={progress.stepIndex} />
      </div>
      <div class="text">
        <p aria-live="polite">{step?.text ?? tutorial.conclusion}</p>
        {/* A button that is `disabled` would lose the keyboard's focus at each step. */}
        <button
          type="button"
          class="primary"
          aria-disabled={progress.isStepRunning}
          onClick={(event) => event.detail < 2 && send(request)}
        >
          <Play />
          {label}
        </button>
      </div>
      {activity.length > 0 && <Activity activity={activity.slice(0, 1)} />}
    </section>
  );
}

type Button = readonly [label: string, request: PlaygroundRequest];

function findNext(tutorials: readonly Tutorial[], finished: number): Button {
  const index = finished + 1;
  const next = tutorials[index];
  if (next === undefined) return ['Explore on your own', { kind: 'reset' }];
  return [`Next: ${next.title}`, { kind: 'start-tutorial', index }];
}

function Steps({ steps, current }: Pick<Tutorial, 'steps'> & { current: number }) {
  return (
    <ol class="steps">
      {steps.map(({ title }, index) => (
        <li key={title} aria-current={index === current ? 'step' : undefined}>
          {index < current ? (
            <i class="green">
              <Check role="img" aria-label="Done" />
            </i>
          ) : (
            <i class={index === current ? 'blue' : 'grey'}>{index + 1}</i>
          )}
          <span>{title}</span>
        </li>
      ))}
    </ol>
  );
}
