// `npm run bench -- memory`: measures how much memory a job needs to write a large result.
import { readFileSync, writeFileSync } from 'node:fs';
import type { Context } from 'aws-lambda';
import { type Backend, createJobs, defineJob } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import * as v from 'valibot';
import { setup } from '../test/aws/emulator.ts';
import { readCommandRecord } from '../test/aws/support/command-record.ts';
import { createTestResources } from '../test/aws/support/resources.ts';
import { showProgress } from './measure.ts';

const mebibyte = 1024 * 1024;
const resultMebibytes = 1_024;
/** The memory that a result of any size may take. */
const allowedMebibytes = 96;

// A process measures only one kind of chunk, because a second measurement would reuse the memory of the first.
const chunkKind = process.argv[2] === 'rows' ? 'rows' : 'blocks';
const chunkBytes = { rows: 128, blocks: 64 * 1024 }[chunkKind];

const context = { awsRequestId: 'bench', getRemainingTimeInMillis: () => 900_000 } as Context;

const job = defineJob({
  name: 'count',
  input: v.object({ mebibytes: v.number() }),
  async run(attempt) {
    const chunks = generateChunks(attempt.input.mebibytes);
    const result = await attempt.writeFile('result', chunks, { contentType: 'text/plain' });
    return attempt.complete({ file: result });
  },
});

const stopEmulator = await setup();
try {
  const { backend } = await createTestResources();
  const report = await showProgress(`writing ${resultMebibytes} MiB in ${chunkKind}`, () =>
    measureMemory(backend),
  );
  console.log(`Node ${process.version}, resident memory in MiB`);
  console.table([report]);
  process.exitCode = report['added by writing'] <= allowedMebibytes ? 0 : 1;
} finally {
  await stopEmulator?.();
}

/**
 * Compares writing the result with only generating its chunks.
 *
 * V8 needs memory for short-lived chunks even if they are never written, and that cost belongs to the job's own code.
 */
async function measureMemory(backend: Backend) {
  await runJob(backend, 1);
  const baseline = readResidentMemory();
  const peakWhileGenerating = await measurePeakMemory(() => discardChunks(resultMebibytes));
  const start = performance.now();
  const peakWhileWriting = await measurePeakMemory(() => runJob(backend, resultMebibytes));
  return {
    [`${resultMebibytes} MiB in`]: `${chunkKind} of ${chunkBytes} bytes`,
    'time (s)': Math.round((performance.now() - start) / 1_000),
    'baseline (1 MiB result)': Math.round(baseline),
    'generating only': Math.round(peakWhileGenerating),
    writing: Math.round(peakWhileWriting),
    'above baseline': Math.round(peakWhileWriting - baseline),
    'added by writing': Math.round(peakWhileWriting - peakWhileGenerating),
    allowed: allowedMebibytes,
  };
}

/** Runs the job from submission to completion, and deletes its result. */
async function runJob(backend: Backend, mebibytes: number): Promise<void> {
  const jobs = createJobs(backend);
  const key = `${mebibytes} MiB in ${chunkKind}`;
  const submission = await jobs.submit(job, { key, input: { mebibytes } });

  const command = await readCommandRecord(backend, submission);
  await createHandler(job, backend)({ Records: [command] }, context);

  const view = await jobs.get(job, key);
  if (view?.status !== 'succeeded' || view.file?.size !== mebibytes * mebibyte)
    throw new Error(`job "${key}" did not succeed: ${JSON.stringify(view)}`);
  await backend.bucket.delete(view.file.key);
}

async function* generateChunks(mebibytes: number): AsyncGenerator<string> {
  const count = (mebibytes * mebibyte) / chunkBytes;
  for (let i = 0; i < count; i++) yield String(i).padEnd(chunkBytes, '.');
}

async function discardChunks(mebibytes: number): Promise<void> {
  let bytes = 0;
  for await (const chunk of generateChunks(mebibytes)) bytes += chunk.length;
  if (bytes !== mebibytes * mebibyte)
    throw new Error(`generated ${bytes} bytes instead of ${mebibytes} MiB`);
}

/** Returns the peak resident memory during a task, in MiB. It takes samples, and on Linux also reads the kernel's peak. */
async function measurePeakMemory(task: () => Promise<unknown>): Promise<number> {
  const hasHighWaterMark = resetHighWaterMark();
  let peak = readResidentMemory();
  const timer = setInterval(() => {
    peak = Math.max(peak, readResidentMemory());
  }, 5);
  await task().finally(() => clearInterval(timer));
  return hasHighWaterMark ? Math.max(peak, readHighWaterMark()) : peak;
}

function readResidentMemory(): number {
  return process.memoryUsage.rss() / mebibyte;
}

/** Returns false if the system doesn't support it. See `clear_refs` in proc(5). */
function resetHighWaterMark(): boolean {
  try {
    writeFileSync('/proc/self/clear_refs', '5');
    return true;
  } catch {
    return false;
  }
}

function readHighWaterMark(): number {
  const status = readFileSync('/proc/self/status', 'utf8');
  return Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1] ?? 0) / 1024;
}
