// `npm run bench -- fairness`: how long do 10 jobs of one customer take right after 1,000 jobs of another?
//
// It runs in simulated time, so the machine doesn't matter. The workers have the defaults of `lanekeeper/infra`, and
// each of their requests takes 5 to 15 ms.
import { runBehindBacklog } from '../test/support/busy-customer.ts';

// 50 invocations run 500 jobs at once, so only the last two backlogs last for more than two rounds.
const cases = [
  { backlog: 1_000, jobSeconds: 10, gapMs: 10 },
  { backlog: 1_000, jobSeconds: 10, gapMs: 0 },
  { backlog: 1_000, jobSeconds: 1, gapMs: 10 },
  { backlog: 1_000, jobSeconds: 1, gapMs: 0 },
  { backlog: 3_000, jobSeconds: 10, gapMs: 2 },
  { backlog: 1_000, jobSeconds: 10, gapMs: 10, invocations: 10 },
];

console.log(
  '| The busy customer submits | Invocations | Limit | The 10 alone | Behind the others | Ratio |',
);
console.log('| --- | --- | --- | --- | --- | --- |');
for (const { backlog, jobSeconds, gapMs, invocations = 50 } of cases)
  for (const concurrency of [5, undefined]) {
    const alone = await runBehindBacklog({ jobSeconds, gapMs, invocations }, concurrency, 0);
    const behind = await runBehindBacklog({ jobSeconds, gapMs, invocations }, concurrency, backlog);
    const pace = gapMs === 0 ? 'at once' : `${gapMs} ms apart`;
    const cells = [
      `${backlog.toLocaleString('en')} jobs of ${jobSeconds} s, ${pace}`,
      invocations,
      concurrency ?? 'none',
      `${alone.toFixed(1)} s`,
      `${behind.toFixed(1)} s`,
      (behind / alone).toFixed(2),
    ];
    console.log(`| ${cells.join(' | ')} |`);
  }
