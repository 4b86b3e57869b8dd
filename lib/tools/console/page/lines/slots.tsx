import { formatNumber } from '../../../operations/format.ts';
import type { LimitLine, LimitView } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { formatSectionCount } from '../format.ts';

/** With more slots than this, the gaps between them would hide them. */
const maxSegments = 40;

/** Draws how many slots of one key of a limit are taken. */
export function Slots({ limit, line }: { limit: LimitView; line: LimitLine }) {
  const { name, concurrency } = limit;
  const { key, used } = line;
  const style = {
    '--used': used / concurrency,
    '--segments': concurrency > maxSegments ? 1 : concurrency,
  };
  return (
    <div class="limit">
      {key && <a href={toAddress({ kind: 'limit', name, key })}>{key}</a>}
      <small>
        {formatNumber(used)} of {formatNumber(concurrency)} slots taken · {describeLine(line)}
      </small>
      <div class="slots" style={style} />
    </div>
  );
}

function describeLine({ waiting }: LimitLine): string {
  if (waiting.value.length === 0) return 'none waiting';
  return `${formatSectionCount(waiting.value.length, waiting.kind)} waiting`;
}
