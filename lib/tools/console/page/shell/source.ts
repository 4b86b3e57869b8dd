import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { SourceDescription } from '../../source.ts';

export const SourceContext = createContext(undefined as unknown as SourceDescription);

/** What the console shows: `lanekeeper dev` or a deployment. */
export const useSource = (): SourceDescription => useContext(SourceContext);
