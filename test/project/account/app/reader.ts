// Stands for the user's own function, which has only `grantReadFiles`.

import { onAws } from '../../../../lib/aws/index.ts';
import { createJobs } from '../../../../lib/index.ts';
import { task } from './definitions.ts';

const jobs = createJobs(onAws());

export const handler = ({ fileKey }: { readonly fileKey: string }): Promise<string> =>
  jobs.getFile(task, fileKey).url();
