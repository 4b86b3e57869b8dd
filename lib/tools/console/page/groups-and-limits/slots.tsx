import type { CatalogLimit } from '../../../../plan/catalog.ts';
import { formatCount, formatLength, formatNumber } from '../../../operations/format.ts';
import type { LimitKeyView } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { Sentence } from '../components/sentence.tsx';
import { formatResultCount } from '../format.ts';

/** With more slots than this, we draw one continuous bar, because the gaps between segments would hide the segments. */
const maxSegments = 40;

/** Draws how many slots of one key of a limit are taken, and says why jobs wait. */
export function Slots({ limitKey }: { limitKey: LimitKeyView }) {
  const { name, key, used, limit, cause } = limitKey;
  const { concurrency } = limit;
  const style = {
    '--used': used / concurrency,
    '--segments': concurrency > maxSegments ? 1 : concurrency,
  };
  return (
    <div class="limit">
      <span>
        <a href={toAddress({ kind: 'limit', name, key: key || undefined })}>{key || name}</a>{' '}
        <small>{key ? `of ${name}` : describeLimit(limit)}</small>
      </span>
      <small>
        {formatNumber(used)} of {formatNumber(concurrency)} slots taken · {formatWaiting(limitKey)}
      </small>
      <div class="slots" style={style} />
      {cause && (
        <small>
          <Sentence text={cause} />
        </small>
      )}
    </div>
  );
}

export function describeLimit({ concurrency, interval, hasKey }: CatalogLimit): string {
  const rate = interval === undefined ? '' : `, and one start every ${formatLength(interval)}`;
  return `${formatCount(concurrency, 'job')} at once${rate}${hasKey ? ', for each key' : ''}`;
}

function formatWaiting({ waiting }: LimitKeyView): string {
  if (waiting.value.length === 0) return 'none waiting';
  return `${formatResultCount(waiting.value.length, waiting.kind)} waiting`;
}
