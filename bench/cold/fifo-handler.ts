import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { sourceMapEnvironment } from '../../lib/plan/environment.ts';
import { sqsEvent } from '../../test/support/sqs-events.ts';
import { type Measurement, measureInterleaved, roundTo } from '../measure.ts';
import { createBundle } from './bundle.ts';

const powertools = "Powertools' FIFO processor";

/** Each declares a `handler` that parses a message and does nothing with it. */
const handlers = {
  'Node.js alone': 'const handler = async () => ({ batchItemFailures: [] });',
  [powertools]: `
    import { powertoolsFifo } from './bench/peers/powertools-fifo.ts';
    const handler = powertoolsFifo(async () => {});`,
  fifoHandler: `
    import { fifoHandler } from 'lanekeeper';
    const handler = fifoHandler({ parse: JSON.parse, handle: async () => {} });`,
};

/** Invokes the handler once, and prints the CPU time of the process in milliseconds. */
const invocation = `
  const context = { awsRequestId: 'bench', getRemainingTimeInMillis: () => 60_000 };
  const { batchItemFailures } = await handler(JSON.parse(process.env.EVENT), context);
  if (batchItemFailures.length > 0) throw new Error('the message failed');
  const { user, system } = process.cpuUsage();
  process.stdout.write(String((user + system) / 1_000), () => process.exit());`;

/** Returns the size of each handler's bundle, and the median CPU time of its first invocation in a new process. */
export async function measureFifoHandlers(folder: string, rounds: number): Promise<object> {
  const env = { ...sourceMapEnvironment, EVENT: JSON.stringify(sqsEvent('A1')) };
  const sizes: Record<string, number> = {};
  const measurements: Record<string, Measurement> = {};
  for (const [index, [name, code]] of Object.entries(handlers).entries()) {
    const path = join(folder, `fifo-${index}.mjs`);
    sizes[name] = (await createBundle(code + invocation, path)).bytes;
    measurements[name] = async () =>
      Number((await promisify(execFile)(process.execPath, [path], { env })).stdout);
  }

  const cpuTimes = await measureInterleaved(measurements, { rounds, runsPerRound: 1 });
  const rows = Object.entries(cpuTimes).map(([name, cpuMs]) => [
    name,
    {
      'bundle (kB)': roundTo(Number(sizes[name]) / 1_000, 1),
      'CPU (ms)': roundTo(cpuMs, 1),
      'CPU ÷ Powertools': roundTo(cpuMs / Number(cpuTimes[powertools]), 2),
    },
  ]);
  return Object.fromEntries(rows);
}
