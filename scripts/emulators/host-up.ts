// Usage: host-up.ts [ministack]
// Runs an emulator without Docker until Ctrl-C. MiniStack emulates less than LocalStack, but starts in a second.
import { exitWithError } from '../process.ts';
import { startLocalStack } from './localstack.ts';
import { startMiniStack } from './ministack.ts';

const name = process.argv[2] ?? 'localstack';
if (name !== 'localstack' && name !== 'ministack')
  exitWithError(`The emulator must be "localstack" or "ministack", but was "${name}".`);

const emulator = await (name === 'ministack' ? startMiniStack() : startLocalStack());
console.log(`${name} is running at ${emulator.endpoint}. Press Ctrl-C to stop it.
Log: ${emulator.logFile}

export AWS_ENDPOINT_URL=${emulator.endpoint}
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test AWS_REGION=us-east-1
export LANEKEEPER_EMULATOR=${name}
`);

await new Promise((resolve) => {
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, resolve);
  // Signal listeners don't keep Node running.
  setInterval(() => {}, 60_000);
});
await emulator.stop();
process.exit(0);
