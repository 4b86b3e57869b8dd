import { closeSync, mkdirSync, openSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { permanent } from 'lanekeeper';
import { describe, expect, it } from 'vitest';
import { defaultLimits, readDataset } from '../../../../functions/export/read-dataset.ts';
import { createFolder, jobStub, runExport, vegaFolder } from './datasets.ts';

function expectMalformed(result: Promise<unknown>, reason = '') {
  return expect(result).rejects.toMatchObject({
    code: 'dataset-malformed',
    action: 'give-up',
    message: expect.stringContaining(reason),
  });
}

/** The lowest free file descriptor rises while a file is open. */
function getFreeDescriptor(): number {
  const descriptor = openSync('.', 'r');
  closeSync(descriptor);
  return descriptor;
}

describe('reading a dataset', () => {
  it.each([
    ['csv', '\uFEFFa,b\r\n1,ä\r\n'],
    ['CSV', 'a,b\n1,ä'],
    ['csv', 'a,b\r\n\n1,ä\n\r\n'],
    ['csv', '\uFEFF"a","b"\n"1","ä"\n'],
    ['json', '\uFEFF[{"a":1,"b":"ä"}]'],
    ['json', '\r\n[\t{"a": 1,\n"b": "\\u00e4"} ]\n'],
    ['ndjson', '\uFEFF{"a":1,"b":"ä"}\r\n'],
    ['jsonl', '\n{"a":1,"b":"ä"}'],
  ])('finds the same row in %s %j, plain or gzipped', async (extension, content) => {
    expect((await runExport(extension, content)).text).toBe('a,b\r\n1,ä\r\n');
    expect((await runExport(`${extension}.gz`, gzipSync(content))).text).toBe('a,b\r\n1,ä\r\n');
  });

  it('keeps characters that are split between two chunks', async () => {
    const content = `a\r\n${'😀'.repeat(20_000)}\r\n`;

    expect((await runExport('csv', content)).text).toBe(content);
  });

  it.each([
    'absent.json',
    'unemployment.tsv',
    '..',
    '../package.json',
    '..\\package.json',
    'cars\0.json',
    resolve('package.json'),
  ])('finds no dataset named %j', async (name) => {
    await expect(readDataset(vegaFolder, name, jobStub).next()).rejects.toMatchObject({
      code: 'dataset-missing',
      action: 'give-up',
    });
  });

  it.each(['a.csv', 'a.csv.gz'])(
    'passes on a disk error in %s, so that the job is retried',
    async (name) => {
      const folder = createFolder();
      mkdirSync(join(folder, name));

      await expect(readDataset(folder, name, jobStub).next()).rejects.toMatchObject({
        code: 'EISDIR',
      });
    },
  );

  it.each(['flights-200k.json', 'zipcodes.csv'])(
    'reads %s in small batches, and closes it on abort',
    async (name) => {
      const descriptor = getFreeDescriptor();
      const controller = new AbortController();
      const reason = new Error('out of time');
      const batches = readDataset(vegaFolder, name, { ...jobStub, signal: controller.signal });
      await batches.next();
      expect((await batches.next()).value.rows.length).toBeLessThan(3_000);

      controller.abort(reason);

      await expect.poll(getFreeDescriptor, { timeout: 30_000 }).toBeLessThanOrEqual(descriptor);
      await expect(batches.next()).rejects.toBe(reason);
    },
  );

  it('opens no file if the job is already aborted', async () => {
    const descriptor = getFreeDescriptor();
    const job = { ...jobStub, signal: AbortSignal.abort(new Error('cancelled')) };

    await expect(readDataset(vegaFolder, 'cars.json', job).next()).rejects.toBe(job.signal.reason);
    await readFile('package.json'); // Gives a pending open the time to finish.
    expect(getFreeDescriptor()).toBeLessThanOrEqual(descriptor);
  });

  it('stops and closes the file if reporting progress fails', async () => {
    const descriptor = getFreeDescriptor();
    const failure = permanent('superseded', 'a later attempt has the job');
    const batches = readDataset(vegaFolder, 'movies.json', {
      ...jobStub,
      progress: () => Promise.reject(failure),
    });
    await batches.next();

    await expect(batches.next()).rejects.toBe(failure);
    await expect.poll(getFreeDescriptor, { timeout: 30_000 }).toBeLessThanOrEqual(descriptor);
  });
});

describe('a malformed dataset', () => {
  it.each([
    ['json', 'hello', 'expected a value'],
    ['json', '', 'expected a value'],
    ['json', '{"a":[]}', 'should be an array'],
    ['json', '[{}, 2]', 'a row must be an object, got 2'],
    ['json', '[null]', 'a row must be an object, got null'],
    ['json', '[{},]', 'unexpected token'],
    ['json', '[{}{}]', "expected ','"],
    ['json', '[{}][]', 'unexpected characters'],
    ['json', '[{},{a:1}]', 'expected an object key'],
    ['json', '[{"a":"\\ud800"}]', 'lone surrogate'],
    ['ndjson', '[{}]', 'a row must be an object'],
    ['ndjson', '{}\n123456789012345678901', 'a row must be an object'],
    ['csv', 'a,b\n1,2\n1,"2\n3,4\n', 'Quote Not Closed'],
    ['csv', 'a,b\n1,"2"x\n3,4\n', 'Invalid Closing Quote'],
    ['csv', 'a,b\n1,2\n1,2"\n', 'Invalid Opening Quote'],
    ['csv', 'a,b\n1,2\n1\n', 'the header has 2 columns, but a row has 1'],
    ['csv', 'a,b\n1,2,3\n', 'the header has 2 columns, but a row has 3'],
    ['csv', 'a,b,a\n1,2,3\n', 'a column appears twice'],
    ['csv.gz', 'a,b\n', 'incorrect header'],
    ['csv.gz', '', 'unexpected end'],
  ])('fails permanently: %s %j', (extension, content, reason) =>
    expectMalformed(runExport(extension, content), reason),
  );

  it('fails if it is not UTF-8, or ends inside a character', async () => {
    await expectMalformed(runExport('ndjson', Buffer.from('{"a":"ä"}\n', 'latin1')), 'utf-8');
    await expectMalformed(runExport('csv', Buffer.from('a\nä').subarray(0, 3)), 'utf-8');
  });

  it.each([
    ['json', Buffer.from('[{"a":-1.5e3},{"a":["x",true]}]')],
    ['ndjson', Buffer.from('{"a":-1.5e3,"b":["x",true]}')],
    ['csv.gz', gzipSync('a\n1\n2\n')],
  ])('fails wherever a %s file is truncated', async (extension, content) => {
    for (let length = 1; length < content.length; length++)
      await expectMalformed(runExport(extension, content.subarray(0, length)));
  });
});

describe('the limits of a dataset', () => {
  const createNames = (count: number) => Array.from({ length: count }, (_, i) => `c${i}`);

  it.each([
    ['maxBytes', 2_004],
    ['maxRows', 500],
    ['maxColumns', 2],
    ['maxRepeatedHeaderBytes', 4_500],
  ])('allow a gzipped file to reach %s, but not to exceed it', async (name, value) => {
    const content = gzipSync(`a,b\n${'1,2\n'.repeat(500)}`);

    expect(await runExport('csv.gz', content, {}, { [name]: value })).toMatchObject({ rows: 500 });
    await expectMalformed(
      runExport('csv.gz', content, {}, { [name]: value - 1 }),
      `${name} (${value - 1})`,
    );
  });

  it.each([
    ['json', '[{},{"a":"', 'x'],
    ['json', '[{"a":[', '1,'],
    ['ndjson', '{}\n{"a":1', '0'],
    ['csv', 'a\n1\n"', 'x'],
    ['csv', 'a\n1\n', ','],
  ])('stop an endless row in %s: %j and then %j', (extension, start, filler) =>
    expectMalformed(
      runExport(extension, start + filler.repeat(200_000), {}, { maxRowBytes: 1_000 }),
      'maxRowBytes (1000)',
    ),
  );

  it('allow a number with a million zeros, and keep its digits', async () => {
    const number = `1${'0'.repeat(defaultLimits.maxRowBytes - 100)}1`;

    expect((await runExport('json', `[{"a":${number}}]`)).text).toBe(`a\r\n${number}\r\n`);
  });

  it('reject too many columns, in a header or in a later row', async () => {
    const fields = createNames(1_001).map((name) => `"${name}":1`);

    await expectMalformed(runExport('csv', createNames(40_000).join()), 'maxColumns (1000)');
    await expectMalformed(runExport('ndjson', `{}\n{${fields.join()}}`), 'maxColumns (1000)');
  });

  it('count the empty lines between the rows of a CSV file', async () => {
    const content = 'a,b\n\n1,2\n""\n3,4\n\r\n';

    expect(await runExport('csv', content, {}, { maxEmptyLines: 3 })).toMatchObject({ rows: 2 });
    await expectMalformed(runExport('csv', content, {}, { maxEmptyLines: 2 }), 'maxEmptyLines (2)');
  });

  it('reject many rows below a huge column name', () =>
    expectMalformed(
      runExport('csv', 'a'.repeat(500_000) + '\n'.repeat(5_000)),
      'maxRepeatedHeaderBytes (2147483648)',
    ));

  it('reject deeply nested JSON', () =>
    expectMalformed(runExport('ndjson', '{"a":'.repeat(20_000)), 'maxDepth (100)'));
});
