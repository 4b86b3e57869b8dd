import { Hono } from 'hono';
import { applyJobAction } from '../operations/jobs/actions/actions.ts';
import { previewJobAction } from '../operations/jobs/actions/preview.ts';
import { applyQueueAction, previewQueueAction } from '../operations/queues/actions.ts';
import type { ConsoleSource } from './source.ts';

export function createOldRoutes({ getSource }: ConsoleSource): Hono {
  const api = new Hono();
  const add = (path: string, run: (source: never, body: never) => Promise<object>) =>
    api.post(path, async (c) =>
      c.json(await run(getSource() as never, (await c.req.json()) as never)),
    );

  add('/previews/job', previewJobAction);
  add('/actions/job', applyJobAction);

  add('/previews/queue', previewQueueAction);
  add('/actions/queue', applyQueueAction);

  return api;
}
