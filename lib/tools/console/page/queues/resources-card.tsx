import { Fragment } from 'preact';
import { labelResources, type QueueView } from '../../../operations/queues/views.ts';
import { CommandLine } from '../actions/command.tsx';
import { Card } from '../components/card.tsx';

export function ResourcesCard({ resources }: Pick<QueueView, 'resources'>) {
  if (resources === undefined) return null;
  const { log } = resources;
  const link = log?.url && (
    <a href={log.url} target="_blank" rel="noreferrer">
      Open its logs
    </a>
  );
  return (
    <Card title="Resources" end={link}>
      <dl class="resources">
        {labelResources(resources).map(([label, value]) => (
          <Fragment key={label}>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </Fragment>
        ))}
      </dl>
      {log && <CommandLine command={log.command} />}
    </Card>
  );
}
