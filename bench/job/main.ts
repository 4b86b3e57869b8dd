// `npm run bench -- job`: compares a lanekeeper job with a hand-written one, in cost and under faults.
import { setup } from '../../test/aws/emulator.ts';
import { showProgress } from '../measure.ts';
import { compareCost } from './cost.ts';
import { injectFaults } from './faults.ts';
import { CallRecorder } from './sdk-calls.ts';

const stopEmulator = await setup();
try {
  const recorder = new CallRecorder();
  console.log(`Node ${process.version}`);
  console.table(await showProgress('one job', (progress) => compareCost(recorder, progress)));

  const report = await showProgress('killing at every step', (progress) =>
    injectFaults(recorder, progress),
  );
  console.table(report.steps);
  console.table(report.totals);
  process.exitCode = report.hasLanekeeperPassed ? 0 : 1;
} finally {
  await stopEmulator?.();
}
