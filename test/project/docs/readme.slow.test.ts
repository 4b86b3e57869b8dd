import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

const readme = readFileSync('README.md', 'utf8');
const [, handler, job = '', output] = [...readme.matchAll(/^```\w+\n(.*?)^```/gms)].map(
  ([, code]) => code,
);

const run = (code: string) =>
  execFileSync(
    process.execPath,
    ['--conditions=lanekeeper-source', '--input-type=module-typescript', '--eval', code],
    { encoding: 'utf8', env: {} },
  );

describe('the README', () => {
  it('shows the output of its job', () => {
    expect(run(job)).toBe(output);
  });

  it('has a handler that delays only the group of an order that the partner refuses', () => {
    const requests = run(`${handler}
      import { startLocal } from 'lanekeeper/local';
      const sent = [];
      globalThis.fetch = async (url) => {
        sent.push(url.split('/').at(-1));
        return new Response(null, { status: sent.length === 1 ? 503 : 200 });
      };
      const local = await startLocal({ handlers: { 'orders.fifo': handler } });
      for (const id of ['a1', 'a2', 'b1'])
        await local.queue('orders.fifo').send({ id, total: 1 }, { group: id[0] });
      await local.runUntilIdle();
      console.log(sent.join());`);

    expect(requests.trimEnd().split('\n').at(-1)).toBe('a1,b1,a1,a2');
  });
});
