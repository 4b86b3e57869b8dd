import { getSharedValue } from '../shared-storage.ts';
import type { Backend } from './backend.ts';

/** An environment of `startLocal` that is not disposed of yet. */
export interface OpenLocal {
  readonly backend: Backend;
  /** A `JobClient`. We can't use that type here, because `core` may not import from `jobs`. */
  readonly jobs: object;
}

/** Returns the process's open environments, oldest first. */
export const getOpenLocals = (): OpenLocal[] => getSharedValue('openLocals', () => []);
