import { type Failure, fatal } from '../../core/failures/failure.ts';

/** @param what - the kind of thing that the operator has named, such as `limit` */
export function refuseName(what: string, name: string, known: readonly string[]): Failure {
  const choices =
    known.length > 0 ? `Use one of ${[...new Set(known)].join(', ')}` : 'The deployment has none';
  return fatal('name-unknown', `there is no ${what} named "${name}". ${choices}`);
}
