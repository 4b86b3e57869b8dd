// The least that a definition needs apart from its name, so that all other settings have their defaults.

import * as v from 'valibot';

export const emptyJob = { input: v.null(), run: async (): Promise<void> => {} };
export const emptyQueue = { schema: v.null(), handle: async (): Promise<void> => {} };
