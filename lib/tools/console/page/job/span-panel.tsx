import { Fragment } from 'preact';
import type { JobData, Span } from '../../../operations/jobs/views.ts';
import { time } from '../../../operations/text.ts';
import { Heading } from '../components/card.tsx';
import { FailureMessage } from '../components/failure-message.tsx';
import { Json } from '../components/json.tsx';
import { Unreadable } from '../components/read-result.tsx';
import { Sentence } from '../components/sentence.tsx';
import { type DataAccess, Revealed } from './data-access.tsx';
import { getSpanLook } from './span-look.ts';
import { StackTrace } from './stack-trace.tsx';
import type { Row } from './waterfall-layout.ts';

const stateLabels = {
  open: 'Not finished',
  done: 'Done',
  failed: 'Failed',
  stopped: 'Stopped',
} as const;

/** Shows one row of the waterfall: its failure or its value, and its facts. */
export function SpanPanel({ row: { span, parent }, access }: { row: Row; access: DataAccess }) {
  const hasValue = span.state === 'done' && (span.kind === 'step' || span.kind === 'notification');
  // An attempt has its own start, which is before that of its row if it ran other steps first.
  const start = span.kind === 'attempt' ? [] : [{ name: 'Started', value: [time(span.start)] }];
  const facts = [...start, ...span.facts];
  return (
    <section class="panel" aria-label="Details">
      <Heading
        title={parent ? `${parent.name}: ${span.name}` : span.name}
        end={<span class={`pill ${getSpanLook(span).tone}`}>{stateLabels[span.state]}</span>}
      />
      {(access.answer || hasValue || span.state === 'failed') && (
        <Revealed
          access={access}
          label={hasValue ? 'Show the value' : 'Show failure and stack trace'}
        >
          {(data) => <SpanContent span={span} spans={data.spans} />}
        </Revealed>
      )}
      <dl>
        {facts.map(({ name, value }) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd>
              <Sentence text={value} />
            </dd>
          </Fragment>
        ))}
      </dl>
    </section>
  );
}

function SpanContent({ span, spans }: { span: Span; spans: JobData['spans'] }) {
  if (spans.kind === 'failed')
    return <Unreadable subject="values and failures" reason={spans.reason} />;
  const data = spans.value[span.id];
  if (data === undefined && span.state === 'failed')
    return <small>No message is stored for this failure.</small>;
  if (data === undefined) return null;
  return (
    <>
      {data.failure && <FailureMessage failure={data.failure} />}
      {data.stack && <StackTrace stack={data.stack} />}
      {data.value !== undefined && <Json value={data.value} />}
    </>
  );
}
