import { expect, it } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { createJobs, type Job, type Table } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createResources } from '../../../lib/tools/dev/emulator/create-resources.ts';
import { loadExample } from '../../project/docs/examples.ts';
import { createSqsEvent } from '../../support/backend.ts';
import { context } from '../support/fixtures.ts';
import { readJobMessageRecord } from '../support/job-message-record.ts';
import { createJobStack } from '../support/job-stack.ts';
import { uniqueName } from '../support/queues.ts';
import { endpoint } from '../support/real-aws.ts';

it('"Keep only the newest result" links to the newest file', async () => {
  // No relay runs here, so we leave out the debouncing, and the row's version has to stop the late edit.
  const { render, documents } = loadExample<{ render: Job; documents: Table }>('documents.ts', {
    edits: [[/debounce: \{.*?\n {2}\},/s, 'group: ({ id }) => id,']],
  });
  const { settings } = await createJobStack([render]);
  const own = { endpoint, prefix: uniqueName(), tables: [documents], queues: [], topics: [] };
  const tables = { ...(await createResources(own)).tables, ...settings.tables };
  const backend = onAws({ ...settings, tables, observe() {} });

  for (const version of [1, 3, 2]) {
    const input = { id: 'memo', version, text: `text ${version}` };
    const job = await createJobs(backend).submit(render, { key: `memo:${version}`, input });
    const event = createSqsEvent(await readJobMessageRecord(backend, job));
    await createHandlerOn(render, backend)(event, context);
    expect(await createJobs(backend).get(render, job.key)).toMatchObject({ status: 'succeeded' });
  }

  type Links = { getLink(id: string, name: string): Promise<string> };
  const link = await loadExample<Links>('links.ts', { backend }).getLink('memo', 'page');
  expect(await (await fetch(link)).text()).toBe('text 3');
});
