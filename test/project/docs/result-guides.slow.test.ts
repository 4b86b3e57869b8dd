import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../../lib/aws/index.ts';
import { openExisting } from '../../../lib/core/ports/bucket.ts';
import {
  type Consumer,
  days,
  defineConsumer,
  hours,
  type Job,
  type Queue,
  seconds,
} from '../../../lib/index.ts';
import { type LocalEnvironment, simulate, startLocal } from '../../../lib/local/index.ts';
import { listKeys } from '../../jobs/helpers.ts';
import { loadExample } from './examples.ts';

type Links = { getLink(id: string, name: string): Promise<string | undefined> };

const { tidy } = loadExample<{ tidy: Consumer }>('tidy.ts');

const loadService = (edit = (code: string) => code) =>
  loadExample<{ render: Job; edits: Queue }>('documents.ts', { edit });

const createEdit = (version: number) => ({ id: 'memo', version, text: `text ${version}` });

const submit = (local: LocalEnvironment, render: Job, version: number) =>
  local.jobs.submit(render, { key: `memo:${version}`, input: createEdit(version) });

/** Returns the text behind the page's link, once the candidates are gone. */
async function readAfterCleanup({ clock, backend }: Pick<LocalEnvironment, 'clock' | 'backend'>) {
  await clock.advance(hours(3));
  const { getLink } = loadExample<Links>('links.ts', { backend });
  const link = await getLink('memo', 'page');
  return link && text(openExisting(backend.bucket, new URL(link).pathname.slice(1)));
}

describe('the test in "Keep only the newest result"', () => {
  loadExample('documents.test.ts', { packages: { 'lanekeeper/aws': { onAws } } });
});

describe('"Keep only the newest result"', () => {
  it('ends with the newest file under random faults, if edits are shuffled and repeated', async () => {
    const { render, edits } = loadService();

    const result = await simulate({
      jobs: [render],
      queues: [edits],
      consumers: [tidy],
      seeds: 200,
      async scenario(local, random) {
        const shuffled = [1, 1, 2, 3, 3]
          .map((version) => ({ version, place: random.fraction() }))
          .toSorted((a, b) => a.place - b.place);
        for (const { version } of shuffled)
          await local.queue(edits).send(createEdit(version), { group: 'memo' });
      },
      async check(local) {
        expect(await readAfterCleanup(local)).toBe('text 3');
        expect(local.telemetry('job-failed')).toEqual([]);
        for (const key of ['memo:1', 'memo:2'])
          expect(await local.jobs.get(render, key)).toMatchObject({ status: 'erased' });
      },
    });

    expect(result).toMatchObject({ kind: 'passed' });
  });

  it('keeps the newest file if an operator retries an old version', async () => {
    const { render } = loadService();
    await using local = await startLocal({ jobs: [render] });
    local.faults.crash({ at: 'complete', when: 'before', times: 5 });
    await submit(local, render, 1);
    await submit(local, render, 2);
    await local.runUntilIdle();
    expect(await local.jobs.get(render, 'memo:1')).toMatchObject({ status: 'failed' });

    await local.jobs.retry(render, 'memo:1');

    expect(await readAfterCleanup(local)).toBe('text 2');
    expect(await local.jobs.get(render, 'memo:1')).toMatchObject({
      output: { obsoleteJobKey: 'memo:1' },
    });
    expect(await listKeys(local.backend.bucket)).toHaveLength(2);
  });

  it('keeps replaced files for a day, and then only the newest', async () => {
    const { render } = loadService();
    await using local = await startLocal({ jobs: [render], consumers: [tidy] });

    for (const version of [1, 3, 2, 4]) await submit(local, render, version);
    await local.clock.advance(hours(23));
    expect(await listKeys(local.backend.bucket)).toHaveLength(6);
    await submit(local, render, 1);
    await local.clock.advance(days(3));

    expect(await readAfterCleanup(local)).toBe('text 4');
    expect(await listKeys(local.backend.bucket)).toHaveLength(2);
  });

  it('keeps a newer version that is saved during the render', async () => {
    const { render } = loadService((code) => code.replace(/group: .*/, ''));
    await using local = await startLocal({ jobs: [render], workers: 2 });
    local.faults.slow('complete', seconds(5));

    await submit(local, render, 1);
    await local.clock.advance(seconds(1));
    await submit(local, render, 2);

    expect(await readAfterCleanup(local)).toBe('text 2');
    expect(await local.jobs.get(render, 'memo:1')).toMatchObject({
      generation: 2,
      output: { obsoleteJobKey: 'memo:1' },
    });
  });

  it('rightly warns that a retention deletes the current file', async () => {
    const { render } = loadService((code) =>
      code.replace('group:', `retention: ${days(1)}, group:`),
    );
    await using local = await startLocal({ jobs: [render] });

    await submit(local, render, 1);
    expect(await readAfterCleanup(local)).toBe('text 1');
    await local.clock.advance(days(2));

    expect(await listKeys(local.backend.bucket)).toEqual([]);
  });
});

describe('"Let another team read your events"', () => {
  it('shows an event as a subscribed queue receives it, with the keys of its files', async () => {
    const page = readFileSync('docs/guides/share-events.md', 'utf8');
    const shown = JSON.parse(/^```json\n(.*?)^```/ms.exec(page)?.[1] ?? '');
    const { render } = loadService();
    const search = defineConsumer({
      name: 'search',
      events: { 'render.succeeded': z.unknown() },
      handle: async (_, { retryLater }) => retryLater({ after: hours(1) }),
    });
    await using local = await startLocal({ jobs: [render], consumers: [search] });

    await submit(local, render, 6);
    await submit(local, render, 7);
    await local.clock.advance(seconds(5));

    const [, message] = local.queue(search).waiting();
    expect(JSON.parse(String(message?.body))).toEqual(shown);
    expect(
      await text(openExisting(local.backend.bucket, JSON.parse(shown.resultfiles).page.key)),
    ).toBe('text 7');
  });
});
