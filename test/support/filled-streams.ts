import { once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { ZipArchive } from 'archiver';
import type { Candidate } from '../../lib/index.ts';

type Upload = (stream: AsyncIterable<Uint8Array>) => Promise<Candidate>;
export type FillStream = (upload: Upload, rows: AsyncIterable<Uint8Array>) => Promise<Candidate>;

/** The ways in which a job's code gets its rows into the stream that it uploads. */
export const waysToFill = {
  'a generator': (upload, rows) => upload(rows),

  async pipeline(upload, rows) {
    const pass = new PassThrough();
    const file = upload(pass);
    await pipeline(rows, pass);
    return file;
  },

  async 'pipeline, with a listener on the upload'(upload, rows) {
    const pass = new PassThrough();
    const file = upload(pass);
    file.catch(() => {});
    await pipeline(rows, pass);
    return file;
  },

  async 'write and drain'(upload, rows) {
    const pass = new PassThrough();
    const file = upload(pass);
    for await (const row of rows)
      if (!pass.write(row)) await new Promise((resolve) => pass.once('drain', resolve));
    pass.end();
    return file;
  },

  async 'write and once'(upload, rows) {
    const pass = new PassThrough();
    const file = upload(pass);
    for await (const row of rows) if (!pass.write(row)) await once(pass, 'drain');
    pass.end();
    return file;
  },

  async pipeTo(upload, rows) {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    const file = upload(readable);
    await ReadableStream.from(rows).pipeTo(writable);
    return file;
  },

  async 'pipeTo in Promise.all'(upload, rows) {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    const [file] = await Promise.all([
      upload(readable),
      ReadableStream.from(rows).pipeTo(writable),
    ]);
    return file;
  },

  async archiver(upload, rows) {
    const zip = new ZipArchive({ store: true }).append(Readable.from(rows), { name: 'rows.csv' });
    const file = upload(zip);
    await zip.finalize();
    return file;
  },

  async 'archiver, with a listener that throws'(upload, rows) {
    const zip = new ZipArchive({ store: true }).append(Readable.from(rows), { name: 'rows.csv' });
    zip.on('error', rethrow);
    const [file] = await Promise.all([upload(zip), zip.finalize()]);
    return file;
  },

  async 'write and once, behind a listener that throws'(upload, rows) {
    const pass = new PassThrough().on('error', rethrow);
    const file = upload(pass);
    file.catch(() => {});
    for await (const row of rows) if (!pass.write(row)) await once(pass, 'drain');
    pass.end();
    return file;
  },

  'a readable stream, with a listener that throws': (upload, rows) =>
    upload(Readable.from(rows).on('error', rethrow)),
} satisfies Record<string, FillStream>;

function rethrow(error: Error): never {
  throw error;
}

export async function* createRows(count: number, bytes: number): AsyncGenerator<Uint8Array> {
  for (let row = 0; row < count; row++) yield new Uint8Array(bytes);
}
