import { text } from 'node:stream/consumers';
import { onAws } from '../../../../lib/aws/index.ts';
import { createJobs, createTables, isFailure } from '../../../../lib/index.ts';
import { label, prices } from './definitions.ts';

const jobs = createJobs(onAws());
const tables = createTables(onAws());

export async function handler(fileKey: string): Promise<void> {
  await tables.get(prices, { id: 'a' });
  await tables.query(prices, { id: 'a' }).toArray();
  await tables.scan(prices).toArray();
  await text(jobs.getFile(label, fileKey).open());
  await text(jobs.getFile(label, `${fileKey}.deleted`).open()).catch((error: unknown) => {
    if (!isFailure(error) || error.code !== 'object-missing') throw error;
  });
}
