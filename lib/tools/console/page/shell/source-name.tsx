import { useSource } from './source.ts';

const pills = {
  dev: { label: 'dev', tone: 'green' },
  deployment: { label: 'Deployed', tone: 'amber' },
} as const;

/** Says where the user is, in the header and again before each change. */
export function SourceName() {
  const source = useSource();
  const { label, tone } = pills[source.kind];
  return (
    <>
      <span class={`pill ${tone}`}>{label}</span> <b>{source.name}</b>{' '}
      {source.kind === 'deployment' && (
        <small>{[source.account, source.region].filter(Boolean).join(' · ')}</small>
      )}
    </>
  );
}
