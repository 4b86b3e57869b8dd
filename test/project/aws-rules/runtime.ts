// Runs a stack's bundles in AWS's runtime interface client, and freezes each process between invocations, as Lambda does.
// The emulator still decides when a function is invoked. Its copy of the function only forwards the event to here.

import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { createZip } from '../../aws/support/zip.ts';
import { toolsFolder } from './run-tool.ts';

interface Invocation {
  /** Holds the function's bundle. */
  readonly folder: string;
  readonly env: Readonly<Record<string, string>>;
  readonly event: unknown;
  readonly functionArn: string;
  readonly deadline: number;
}

interface Result {
  readonly kind: 'done' | 'error';
  readonly body: string;
}

export class Runtime {
  /** What the functions and the client have printed. */
  readonly lines: string[] = [];
  readonly results: (Result & { readonly functionArn: string; readonly wasFrozen: boolean })[] = [];
  readonly #processes: ChildProcess[] = [];
  /** By the function's ARN. */
  readonly #frozen = new Map<string, ChildProcess[]>();
  readonly #server = createServer((request, response) => {
    json(request)
      .then((invocation) => this.#invoke(invocation as Invocation))
      .then((result) => response.end(JSON.stringify(result)))
      .catch((error) => response.destroy(error));
  });
  #isClosed = false;

  async open(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  close(): void {
    this.#isClosed = true;
    this.#server.close().closeAllConnections();
    for (const child of this.#processes) child.kill('SIGKILL');
  }

  /** Returns the code that the emulator gets instead of the bundle in `folder`. */
  zipForwarder(folder: string): Buffer {
    const { port } = this.#server.address() as AddressInfo;
    const code = `export async function handler(event, context) {
      const body = JSON.stringify({
        folder: ${JSON.stringify(folder)},
        env: process.env,
        event,
        functionArn: context.invokedFunctionArn,
        deadline: Date.now() + context.getRemainingTimeInMillis(),
      });
      const result = await (await fetch('http://127.0.0.1:${port}', { method: 'POST', body })).json();
      if (result.kind === 'error') throw new Error(result.body);
      return JSON.parse(result.body);
    }`;
    return createZip(new Map([['index.mjs', Buffer.from(code)]]));
  }

  async #invoke(invocation: Invocation): Promise<Result> {
    const { functionArn, deadline, event } = invocation;
    const frozen = this.#frozen.get(functionArn)?.pop();
    const child = frozen ?? this.#start(invocation);
    child.kill('SIGCONT');
    const headers = {
      'lambda-runtime-aws-request-id': randomUUID(),
      'lambda-runtime-deadline-ms': String(deadline),
      'lambda-runtime-invoked-function-arn': functionArn,
      'lambda-runtime-trace-id': `Root=1-00000001-${'a'.repeat(24)};Parent=${'b'.repeat(16)};Sampled=0`,
    };
    child.send({ headers, bodyJson: JSON.stringify(event) });
    const result = await waitForResult(child);
    this.results.push({ ...result, functionArn, wasFrozen: frozen !== undefined });
    if (child.kill('SIGSTOP'))
      this.#frozen.set(functionArn, [...(this.#frozen.get(functionArn) ?? []), child]);
    return result;
  }

  #start({ folder, env }: Invocation): ChildProcess {
    if (this.#isClosed) throw new Error('the runtime is closed');
    const child = fork(join(toolsFolder, 'node_modules/aws-lambda-ric/index.mjs'), {
      cwd: folder,
      silent: true,
      execArgv: [
        // Lambda turns these two off (Lambda developer guide, "Building Lambda functions with Node.js").
        '--no-experimental-require-module',
        '--no-experimental-detect-module',
        `--require=${join(toolsFolder, 'add-on.cjs')}`,
        `--import=${join(import.meta.dirname, '../stacks/record-calls.ts')}`,
      ],
      env: {
        ...env,
        _HANDLER: 'index.handler',
        LAMBDA_TASK_ROOT: folder,
        AWS_EXECUTION_ENV: 'AWS_Lambda_nodejs26.x',
        AWS_LAMBDA_LOG_FORMAT: 'JSON',
        AWS_LAMBDA_LOG_GROUP_NAME: 'group',
        AWS_LAMBDA_LOG_STREAM_NAME: 'stream',
        // The client needs a value, but only the add-on would use it.
        AWS_LAMBDA_RUNTIME_API: '127.0.0.1:1',
      },
    });
    for (const input of [child.stdout, child.stderr])
      if (input) createInterface({ input }).on('line', (line) => this.lines.push(line));
    this.#processes.push(child);
    return child;
  }
}

function waitForResult(child: ChildProcess): Promise<Result> {
  return new Promise((resolve) => {
    const onExit = (code: number | null) =>
      resolve({ kind: 'error', body: `the process exited with ${code}` });
    child.once('exit', onExit).once('message', (result: Result) => {
      child.off('exit', onExit);
      resolve(result);
    });
  });
}
