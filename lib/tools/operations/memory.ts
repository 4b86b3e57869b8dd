import { fatal } from '../../core/failures/failure.ts';
import type { Memory, Source } from './source.ts';

/** Returns the queues and tables that `lanekeeper dev` simulates. The real SQS and DynamoDB can't list their contents cheaply. */
export function requireMemory({ memory }: Source): Memory {
  if (memory !== undefined) return memory;
  throw fatal(
    'request-invalid',
    'the console can show this data only for the in-memory queues and tables of lanekeeper dev. Start "lanekeeper dev" without --endpoint, and open its console',
  );
}
