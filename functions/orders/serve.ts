// Serves the API on your machine, beside `lanekeeper dev`.
import { serve } from '@hono/node-server';
import { api } from './api.ts';

serve({ fetch: api.fetch, hostname: '127.0.0.1', port: 3000 }, ({ address, port }) => {
  process.stdout.write(`The API is at http://${address}:${port}\n`);
});
