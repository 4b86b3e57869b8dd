import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setDefaultCACertificates } from 'node:tls';
import { promisify } from 'node:util';
import type { SQSEvent } from 'aws-lambda';
import { createJobs } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { readJobMessageRecord } from '../../test/aws/support/job-message-record.ts';
import { type Measurement, measureInterleaved, median, roundTo } from '../measure.ts';
import { createBundle } from './bundle.ts';
import { createCertificate } from './certificate.ts';
import { type FakeAws, startFakeAws } from './fake-aws.ts';
import { buildFunctionEnv } from './function-env.ts';
import { greet } from './job.ts';

const powertools = 'Powertools batch + idempotency';
const handlerNames = ['bare SDK', powertools, 'lanekeeper'] as const;

type HandlerName = (typeof handlerNames)[number];

/** Each handler processes one message with two writes to DynamoDB. */
interface Scenario {
  /** Adds one upload to S3. Otherwise, the other handlers don't import its SDK. */
  readonly hasFile: boolean;
}

const scenarios: Readonly<Record<string, Scenario>> = {
  'No file': { hasFile: false },
  'A result file': { hasFile: true },
};

/** Milliseconds since the start of the process. */
interface ColdStart {
  readonly elapsedMs: number;
  readonly cpuMs: number;
  /** Until the handler could take its first message. */
  readonly initCpuMs: number;
}

/** Measures each handler's first invocation in a new process, and returns a table for each scenario. */
export async function measureColdStarts(folder: string, rounds: number) {
  // AWS speaks TLS. Without it, no handler would pay for a handshake, and some would load `node:http` as well.
  const certificate = createCertificate(folder);
  setDefaultCACertificates([certificate.cert]);
  process.env['NODE_EXTRA_CA_CERTS'] = certificate.path;
  const tables: Record<string, object> = {};
  for (const [title, scenario] of Object.entries(scenarios)) {
    using aws = await startFakeAws(certificate);
    // The child processes inherit these variables.
    Object.assign(process.env, buildFunctionEnv(aws.endpoint, greet.name));
    process.env['EVENT'] = JSON.stringify(await submitJob(scenario));
    tables[title] = await compareHandlers(aws, folder, scenario, rounds);
  }
  return tables;
}

/** Submits a job and returns the event that its worker would receive. */
async function submitJob({ hasFile }: Scenario): Promise<SQSEvent> {
  const backend = onAws({ targets: {} });
  const result = await createJobs(backend).submit(greet, {
    key: '1',
    input: { name: 'Ada', hasFile },
  });
  return { Records: [await readJobMessageRecord(backend, result)] };
}

/** Returns each handler's median elapsed time and CPU time, and their ratios to Powertools. */
async function compareHandlers(aws: FakeAws, folder: string, scenario: Scenario, rounds: number) {
  const samples = new Map(handlerNames.map((name) => [name, [] as ColdStart[]]));
  const measurements = {} as Record<HandlerName, Measurement>;
  for (const [index, name] of handlerNames.entries()) {
    const path = join(folder, `${index}.mjs`);
    await createBundle(buildProgram(name, scenario), path);
    measurements[name] = async () => {
      const sample = await runProgram(path, aws, scenario.hasFile ? 3 : 2);
      samples.get(name)?.push(sample);
      return sample.elapsedMs;
    };
  }

  const durations = await measureInterleaved(measurements, { rounds, runsPerRound: 1 });
  const getCpuTime = (name: HandlerName, field: keyof ColdStart = 'cpuMs') =>
    median(samples.get(name)?.map((sample) => sample[field]) ?? []);
  const buildRow = (name: HandlerName) => ({
    'time (ms)': Math.round(durations[name]),
    'time ÷ Powertools': roundTo(durations[name] / durations[powertools], 2),
    'CPU before the message (ms)': Math.round(getCpuTime(name, 'initCpuMs')),
    'CPU (ms)': Math.round(getCpuTime(name)),
    'CPU ÷ Powertools': roundTo(getCpuTime(name) / getCpuTime(powertools), 2),
  });
  return Object.fromEntries(handlerNames.map((name) => [name, buildRow(name)]));
}

/** Builds a program that invokes a handler once and prints a {@link ColdStart}. */
function buildProgram(name: HandlerName, scenario: Scenario): string {
  return `
    ${buildHandler(name, scenario)}
    const readCpuMs = ({ user, system } = process.cpuUsage()) => (user + system) / 1_000;
    const initCpuMs = readCpuMs();
    const context = { awsRequestId: 'bench', getRemainingTimeInMillis: () => 60_000 };
    const { batchItemFailures } = await handler(JSON.parse(process.env.EVENT), context);
    const elapsedMs = performance.now();
    const cpuMs = readCpuMs();
    if (batchItemFailures.length > 0) throw new Error('the message failed');
    process.stdout.write(JSON.stringify({ elapsedMs, cpuMs, initCpuMs }), () => process.exit());
  `;
}

function buildHandler(name: HandlerName, { hasFile }: Scenario): string {
  if (name === 'lanekeeper') return "import { handler } from './bench/cold/worker.ts';";
  return `
    import { createHandler } from './bench/peers/${name === 'bare SDK' ? 'bare-sdk' : 'powertools-idempotent'}.ts';
    ${hasFile ? "import { upload as work } from './bench/peers/upload.ts';" : 'const work = async () => {};'}
    const handler = createHandler(work);
  `;
}

async function runProgram(
  path: string,
  aws: FakeAws,
  expectedRequests: number,
): Promise<ColdStart> {
  const requestsBefore = aws.requests.length;
  const { stdout } = await promisify(execFile)(process.execPath, [path]);
  const requests = aws.requests.length - requestsBefore;
  if (requests !== expectedRequests)
    throw new Error(
      `${path} sent ${requests} requests, but a fair comparison needs ${expectedRequests}`,
    );
  return JSON.parse(stdout);
}
