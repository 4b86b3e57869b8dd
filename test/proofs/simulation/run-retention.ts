// `npm run simulate -- retention [jobs]` runs 100,000 jobs over 90 days, with a retention of 30 days.
import { runNinetyDays } from './ninety-days.ts';

console.log(await runNinetyDays(Number(process.argv[2] ?? 100_000)));
