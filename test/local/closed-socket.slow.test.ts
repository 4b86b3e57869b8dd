import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { defineJob } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { expect, it } from 'vitest';
import * as z from 'zod';

const report = defineJob({
  name: 'report',
  input: z.null(),
  retry: { maxAttempts: 1 },
  // This is longer than the manual clock waits for a job that shows no sign of work.
  run: () => setTimeout(1_500),
});

it('waits for the real timer of a job, although the previous test has just closed a socket', async () => {
  // With `unref`, Node.js doesn't list the server's end of the connection, as if the server were in another process.
  await using server = createServer((connection) => connection.unref()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await Promise.all([once(socket, 'connect'), once(server, 'connection')]);

  socket.destroy();
  await using local = await startLocal({ jobs: [report] });
  await local.jobs.submit(report, { key: 'a', input: null });
  await local.runUntilIdle();

  expect(await local.jobs.get(report, 'a')).toMatchObject({ status: 'succeeded' });
});
