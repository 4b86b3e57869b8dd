import { afterAll } from 'vitest';
import { getOpenLocals } from '../../lib/core/ports/open-locals.ts';

// Test files share a process. An environment that one has left open must not take over the clients of the next.
afterAll(() => void getOpenLocals().splice(0));
