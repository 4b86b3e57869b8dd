import { type Attempt, type Candidate, defineJob, defineTable, hours, permanent } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { plainText } from '../support/orders.ts';

const item = z.object({ id: z.string(), file: z.string() });
const docs = defineTable({ name: 'docs', partitionKey: 'id', item });
const mail = defineJob({
  name: 'mail',
  input: z.string(),
  notifications: { ready: z.string() },
  run: async ({ input }) => input,
});
const draft = defineJob({
  name: 'draft',
  input: z.null(),
  async run(job) {
    const file = await job.writeFile('draft', 'text', plainText);
    return job.complete({ file, output: file.key });
  },
});

type Render = Attempt<null, typeof docs | typeof mail | typeof draft>;
type Code = (job: Render, file: Candidate) => unknown;

const write = (job: Pick<Render, 'writeFile'>, name = 'page', text = 'text') =>
  job.writeFile(name, text, plainText);
const save = ({ key }: Candidate) => [{ put: docs, item: { id: 'a', file: key } }] as const;

/** Runs code with a file that a step has written, and returns all that others can read afterwards. */
async function render(code: Code, time = hours(0)) {
  const definition = defineJob({
    name: 'render',
    input: z.null(),
    uses: [docs, mail, draft],
    run: async (job) => (await code(job, await job.step('write', () => write(job)))) as null,
  });
  await using local = await startLocal({ jobs: [definition, mail, draft] });
  await local.jobs.submit(definition, { key: 'a', input: null });
  await local.runUntilIdle();
  await local.clock.advance(time);
  const files: string[] = [];
  for await (const key of local.backend.bucket.list('results/')) files.push(key);
  return {
    view: await local.jobs.get(definition, 'a'),
    row: await local.tables.get(docs, { id: 'a' }),
    events: local.events(definition),
    mails: local.events(mail),
    skipped: local.telemetry('progress-skipped'),
    files,
  };
}

describe('a job that hands out a file without promoting it', () => {
  it.each<[string, Code]>([
    ['its output', (_, file) => ({ file })],
    ['a URL', (_, { key }) => [`https://shop.example/?key=${encodeURIComponent(key)}`]],
    ['a relative key', (_, { key }) => key.replace('results/', '')],
    ['the name of a field', (_, { key }) => ({ [key]: true })],
    [
      'a later attempt',
      (job, file) => (job.generation === 1 ? job.retryLater({ after: hours(0) }) : file.key),
    ],
    ['the writes of job.complete', (job, file) => job.complete({ writes: save(file) })],
    [
      'a second file',
      async (job, file) => job.complete({ file, writes: save(await write(job, 'page.small')) }),
    ],
    [
      'the text of its result',
      async (job, { key }) => job.complete({ file: await write(job, 'index', key) }),
    ],
    [
      'a job.commit whose error it catches',
      async (job, file) => {
        await job.commit('save', save(file)).catch(() => {});
        return job.complete({ file });
      },
    ],
    ['the input of a child', (job, { key }) => job.call('mail', mail, { input: key })],
    [
      'a large input',
      (job, { key }) =>
        job.complete({ writes: [{ submit: mail, key: 'a', input: key.padEnd(20_000) }] }),
    ],
    [
      'a notification',
      (job, { key }) => job.jobs.notify(mail, 'a', { name: 'ready', id: 'a', data: key }),
    ],
  ])('fails before anybody has seen the key: %s', async (_, code) => {
    const { view, row, events, mails } = await render(code);

    const message = expect.stringMatching(/the file "page.*job\.complete\(\{ file/);
    expect(view).toMatchObject({ failure: { code: 'file-not-promoted', message } });
    expect({ row, mails }).toEqual({ row: undefined, mails: [] });
    expect(JSON.stringify(events)).not.toContain('results/');
  });

  it('loses only the note if the key is in its progress', async () => {
    const { view, skipped } = await render((job, { key }) => job.progress({ key }));

    expect(view).toMatchObject({ status: 'succeeded' });
    expect(skipped).toMatchObject([{ failure: { code: 'file-not-promoted' } }]);
  });

  it('keeps its own failure, with a note in place of the key', async () => {
    const { view, events } = await render((_, { key }) => {
      throw permanent('bad-rows', `see ${key}`, { facts: { key } });
    });

    const note = '[file-not-promoted] page';
    const failure = { code: 'bad-rows', message: `see ${note}`, facts: { key: note } };
    expect(view).toMatchObject({ failure });
    expect(JSON.stringify(events)).toContain(note);
    expect(JSON.stringify(events)).not.toContain('results/');
  });

  it('is told how to get a file for its children, which then stays', async () => {
    const refused = await render((job, { key }) => job.all('mail', mail, [{ input: key }]));
    const { view, files } = await render(async (job) => {
      const key = await job.call('draft', draft, { input: null });
      return job.call('mail', mail, { input: key });
    }, hours(2));

    const message = expect.stringMatching(/children.*output: file\.key.*job\.call/);
    expect(refused.view).toMatchObject({ failure: { message } });
    expect(view).toMatchObject({ status: 'succeeded', output: files.join() });
  });

  it('does not compile if it returns the file', () => {
    const settings = { name: 'render', input: z.null() };
    // @ts-expect-error: the file is not promoted
    defineJob({ ...settings, run: async (job) => ({ file: await write(job), pages: 1 }) });
    // @ts-expect-error: the file is not promoted
    defineJob({ ...settings, run: async (job) => ({ files: [await write(job)] }) });
    // @ts-expect-error: the file is not promoted
    defineJob({ ...settings, run: (job) => write(job) });
    defineJob({ ...settings, run: async () => ({ none: [], parsed: JSON.parse('1') }) });
  });
});

it('keeps the promoted file that its output and writes name, and deletes its scratch files', async () => {
  const { view, row, files } = await render(async (job, scratch) => {
    await write(job, 'manifest', scratch.key);
    const file = await write(job, 'page.html');
    return job.complete({ file, output: `See ${file.key}.`, writes: save(file) });
  }, hours(2));

  expect(view).toMatchObject({ status: 'succeeded' });
  expect(files).toEqual([row?.file]);
});

it('lets a job derive other names from the key that it promotes', async () => {
  const { mails } = await render((job, file) => {
    const request = { key: `${file.key}-eu`, input: `s3://archive/${file.key}.gz` };
    return job.complete({ file, writes: [{ submit: mail, ...request }] });
  });

  expect(mails).toMatchObject([{ type: 'mail.succeeded' }]);
});
