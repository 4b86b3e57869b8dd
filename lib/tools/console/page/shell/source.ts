import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { OperationDescription } from '../../../operations/description.ts';
import type { SourceDescription } from '../../source.ts';
import type { ActionName, ReadName } from '../api.ts';

export const SourceContext = createContext(undefined as unknown as SourceDescription);

/** What the console shows: `lanekeeper dev` or a deployment. */
export const useSource = (): SourceDescription => useContext(SourceContext);

export function useOperation(name: ReadName | ActionName): OperationDescription {
  return useSource().operations.find((each) => each.name === name) as OperationDescription;
}
