import { defineConsumer, defineJob, type JobClient, type ResultFile } from 'lanekeeper';
import { expectTypeOf } from 'vitest';
import * as z from 'zod';
import { plainText } from '../../support/orders.ts';

const render = defineJob({
  name: 'render',
  input: z.object({ version: z.string().transform(Number) }),
  async run(job) {
    const page = await job.step('page', () => job.writeFile('page', '', plainText));
    const upload = job.writeFile('thumbnail', '', plainText);
    job.promote(page, (key) => {
      expectTypeOf(key).toEqualTypeOf<string>();
      return job.complete({});
    });
    // @ts-expect-error: no file has this name
    job.promote({ page }, (keys) => job.complete({ output: keys.thumbnail }));
    // @ts-expect-error: the upload is not awaited
    job.promote({ page, upload }, () => job.complete({}));
    // @ts-expect-error: the upload is not awaited
    job.complete({ files: { page, upload } });
    // @ts-expect-error: the files need names
    job.complete({ files: [page] });
    return job.promote({ page, thumbnail: await upload }, (keys) => job.complete({ output: keys }));
  },
});

declare const client: JobClient;
expectTypeOf(await client.readInput(render, 'a')).toEqualTypeOf<{ version: string }>();
const view = await client.get(render, 'a');
if (view?.status === 'succeeded') {
  expectTypeOf(view.output).toEqualTypeOf<{ page: string; thumbnail: string }>();
  expectTypeOf(view.files['page']).toEqualTypeOf<ResultFile | undefined>();
}

defineConsumer({
  name: 'tidy',
  events: render,
  async handle(event, { jobs }) {
    // @ts-expect-error: only the event of a success has files
    void event.files;
    if (event.type === 'render.succeeded')
      expectTypeOf(event.files['page']?.key).toEqualTypeOf<string | undefined>();
    // @ts-expect-error: the job is not in uses
    await jobs.readInput(render, 'a');
    // @ts-expect-error: the job is not in uses
    await jobs.erase(render, 'a');
    // @ts-expect-error: the job is not in uses
    jobs.getFile(render, 'a');
  },
});
