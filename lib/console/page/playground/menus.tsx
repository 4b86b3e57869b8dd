import type { ComponentChildren } from 'preact';
import type { Fault, PlaygroundRequest } from '../../playground/requests.ts';
import { Dialog } from '../components/dialog.tsx';
import { useOverlays } from '../shell/overlays.tsx';
import { useSource } from '../shell/source.ts';
import { type PlaygroundState, useSend } from './use-playground.ts';

interface Choice {
  readonly label: string;
  readonly detail?: string;
  readonly request: PlaygroundRequest;
  /** Confirms a request whose effect shows only when the clock runs. */
  readonly notice?: string;
}

export function TutorialMenu({ tutorials }: Pick<PlaygroundState, 'tutorials'>) {
  const choices = tutorials.map(
    ({ title, description }, index): Choice => ({
      label: title,
      detail: description,
      request: { kind: 'start-tutorial', index },
    }),
  );
  const reset: Choice = {
    label: 'Explore on your own',
    detail: 'Start without a tutorial.',
    request: { kind: 'reset' },
  };
  return (
    <Menu title="Tutorials" choices={[...choices, reset]}>
      Each one starts with an empty playground.
    </Menu>
  );
}

export function SampleMenu({ samples }: Pick<PlaygroundState, 'samples'>) {
  const choices = samples.map(
    (label, index): Choice => ({
      label,
      request: { kind: 'run-sample', index },
      notice: `${label}: done.`,
    }),
  );
  return (
    <Menu title="Samples" choices={choices}>
      Workers act only while the clock runs.
    </Menu>
  );
}

const outages = [
  ['dynamodb', 'DynamoDB'],
  ['sqs', 'SQS'],
  ['s3', 'S3'],
  ['stream', 'the table’s stream'],
  ['lambda', 'Lambda'],
] as const;

export function FaultMenu() {
  const { catalog } = useSource();
  const inject = (fault: Fault, label: string, notice: string): Choice => ({
    label,
    notice,
    request: { kind: 'inject', fault },
  });
  const choices = [
    inject(
      { kind: 'lose-response' },
      'Lose a response',
      'The next job will be completed, but its worker will get no response.',
    ),
    inject({ kind: 'lose-event' }, 'Lose an event', 'The next event will not reach its consumer.'),
    ...outages.map(([service, name]) =>
      inject(
        { kind: 'outage', service, seconds: 30 },
        `Stop ${name}`,
        `The outage of ${name} lasts 30 s.`,
      ),
    ),
    ...catalog.queues.map(({ name, address }) =>
      inject(
        { kind: 'deliver-twice', queue: address },
        `Deliver twice to ${name}`,
        `The next message of ${name} will arrive again after it was processed.`,
      ),
    ),
  ];
  return (
    <Menu title="Inject a fault" choices={choices}>
      To freeze or crash a worker, open the page Workers.
    </Menu>
  );
}

interface MenuProps {
  readonly title: string;
  readonly choices: readonly Choice[];
  readonly children: ComponentChildren;
}

function Menu({ title, choices, children }: MenuProps) {
  const { showDialog } = useOverlays();
  const send = useSend();
  function choose({ request, notice }: Choice) {
    send(request, notice);
    showDialog(undefined);
  }
  return (
    <Dialog title={title} onSubmit={() => showDialog(undefined)}>
      <small>{children}</small>
      <div class="choices">
        {choices.map((choice) => (
          <button key={choice.label} type="button" onClick={() => choose(choice)}>
            {choice.label}
            {choice.detail && <small>{choice.detail}</small>}
          </button>
        ))}
      </div>
      <div class="buttons">
        <button type="submit">Close</button>
      </div>
    </Dialog>
  );
}
