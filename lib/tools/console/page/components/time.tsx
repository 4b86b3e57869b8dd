import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Duration } from '../../../../core/time.ts';
import { formatAge, formatDistance } from '../../../operations/format.ts';
import { formatFullTime, formatTime } from '../format.ts';

/** The source's time when the page was read. All ages count from it, so they match the data that is shown. */
export const NowContext = createContext(0);

export const useNow = (): number => useContext(NowContext);

const formats = {
  clock: formatTime,
  distance: formatDistance,
  age: (time: number, now: number) => formatAge(Math.max(0, now - time) as Duration),
};

/** Shows `18:41:07 UTC` as `clock`, `5 min ago` as `distance`, and `5 min` as `age`. */
export function Time({ time, as = 'clock' }: { time: number; as?: keyof typeof formats }) {
  return <time title={formatFullTime(time)}>{formats[as](time, useNow())}</time>;
}
