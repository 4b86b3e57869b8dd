import { spawn } from 'node:child_process';
import { once } from 'node:events';

interface ProcessSettings {
  readonly signal: AbortSignal;
  /** Added to the variables of this process. `undefined` removes one. */
  readonly env?: NodeJS.ProcessEnv;
}

/** Runs Node.js to its end. After the signal it kills all that the child has started, so that nothing creates resources. */
export async function runNode(args: readonly string[], { signal, env }: ProcessSettings) {
  signal.throwIfAborted();
  const child = spawn(process.execPath, args, {
    env: { ...process.env, NO_COLOR: '1', ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
  const killGroup = () => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The last process of the group has just ended.
    }
  };
  signal.addEventListener('abort', killGroup);
  const [code] = await once(child, 'close');
  signal.removeEventListener('abort', killGroup);
  signal.throwIfAborted();
  return { succeeded: code === 0, output: output.trim() };
}

export const takeLastLines = (output: string, count = 6): string =>
  output.split('\n').slice(-count).join('\n');
