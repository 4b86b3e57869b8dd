import * as v from 'valibot';
import { days, defineConfig, defineJob } from '../../../lib/index.ts';

const nap = defineJob({
  name: 'nap',
  input: v.object({}),
  run: (job) => job.sleep('nap', days(1)),
});

export default defineConfig({ jobs: [nap] });
