import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { days, declareJob, defineJob, hours, minutes, seconds } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { catchError } from '../../support/catch-error.ts';

const input = v.object({ id: v.optional(v.unknown()), version: v.optional(v.unknown()) });
const debounce = {
  key: ({ id }: { id: string }) => id,
  version: ({ version }: { version: number }) => version,
  quiet: seconds(30),
  maxWait: minutes(5),
};

const define = (settings: object) =>
  defineJob({ name: 'index', input: input as never, run: async () => {}, ...settings });

describe('the setting debounce', () => {
  it.each<[object, string]>([
    [{ key: 'id' }, '"debounce.key" of job "index" must be a function, got "id"'],
    [{ version: 7 }, '"debounce.version" of job "index" must be a function, got 7'],
    [{ quiet: 30 }, '"debounce.quiet" of job "index" must be from seconds(1) to days(366), got 30'],
    [{ quiet: '30s' }, 'got "30s"'],
    [{ maxWait: undefined }, '"debounce.maxWait" of job "index" must be from "quiet" to days(366)'],
    [{ maxWait: seconds(29) }, 'got 29000'],
    [{ maxWait: days(367) }, '"debounce.maxWait"'],
    [{ maxWait: Number.POSITIVE_INFINITY }, 'got Infinity'],
  ])('refuses %o', (change, message) => {
    expect(catchError(() => define({ debounce: { ...debounce, ...change } }))).toMatchObject({
      code: 'setting-invalid',
      message: expect.stringContaining(message),
    });
  });

  it("refuses another library's names, also in a declaration", () => {
    const contract = { name: 'index', input, debounce: { ...debounce, period: '5m' } };

    expect(catchError(() => declareJob(contract as never))).toMatchObject({
      code: 'setting-unknown',
      message: expect.stringContaining(
        '"debounce.period". Use one of key, maxWait, quiet, version',
      ),
    });
  });

  it('refuses notifications, which a superseded job would lose', () => {
    expect(catchError(() => define({ debounce, notifications: { paid: v.null() } }))).toMatchObject(
      {
        code: 'setting-invalid',
        message: expect.stringContaining('Let it submit a second job'),
      },
    );
  });
});

describe('a submission of a debounced job', () => {
  it('is refused for a bad debounce key, version or start time, and creates no job', async () => {
    const index = define({ debounce });
    await using local = await startLocal({ jobs: [index] });
    const submit = (value: object, more = {}) =>
      local.jobs
        .submit(index, { key: 'a', input: value as never, ...more })
        .catch((error) => error);
    const startAt = new Date(local.clock.now() + hours(1));

    const versions = [1.5, -1, 2 ** 53, '7', null];
    const errors = [
      await submit({ version: 1 }),
      await submit({ id: '', version: 1 }),
      await submit({ id: 'a', version: 1 }),
      await submit({ id: 'p' }),
      ...(await Promise.all(versions.map((version) => submit({ id: 'p', version })))),
    ];

    expect(new Set(errors.map(({ code }) => code))).toEqual(new Set(['debounce-invalid']));
    expect(errors[2].message).toContain('later updates would count as duplicates');
    expect(errors[4].message).toContain('such as Date.parse(updatedAt), got 1.5');
    expect(await submit({ id: 'p', version: 1 }, { startAt })).toMatchObject({
      code: 'start-at-invalid',
    });
    expect(await local.jobs.get(index, 'a')).toBeUndefined();
  });

  it('is refused permanently if the function for the version throws', async () => {
    const version = () => JSON.parse('{');
    const index = define({ debounce: { ...debounce, version } });
    await using local = await startLocal({ jobs: [index] });

    await expect(
      local.jobs.submit(index, { key: 'a', input: { id: 'p' } as never }),
    ).rejects.toMatchObject({
      code: 'debounce-invalid',
      action: 'give-up',
      message: expect.stringContaining('your function that computes the version threw SyntaxError'),
    });
  });
});
