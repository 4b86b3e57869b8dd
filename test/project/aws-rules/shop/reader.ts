import { onAws } from '../../../../lib/aws/index.ts';
import { createTables } from '../../../../lib/index.ts';
import { prices } from './definitions.ts';

const tables = createTables(onAws());

export async function handler(id: string): Promise<void> {
  await tables.get(prices, { id });
  await tables.query(prices, { id }).toArray();
  await tables.scan(prices).toArray();
}
