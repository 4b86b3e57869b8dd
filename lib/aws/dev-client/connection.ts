/*
 * The HTTP client for `lanekeeper dev`, a local server that simulates DynamoDB, S3 and SQS. Each request calls one
 * method of one of the server's services. For example, `POST /<token>/store/read` calls `store.read`. The token is a
 * secret that the server requires. It is part of the server's URL, which is in the variable `LANEKEEPER_DEV`.
 */

import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { fatal, unavailable } from '../../core/failures/failure.ts';
import { environmentVariables } from '../../core/resources/environment.ts';
import { decodeAnswer, encode, readVersion, versionHeader } from './encoding.ts';

/** A part of a long result, such as that of a query. If more may follow, `cursor` is an id for fetching it. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly cursor?: string;
}

export class DevConnection {
  readonly #url: URL;
  readonly #headers = { [versionHeader]: readVersion() };
  /** We use our own agent, because Node's global agent may use a proxy, which must not see the token. */
  readonly #agent = new Agent({ keepAlive: true });

  constructor(url: string) {
    this.#url = new URL(url.endsWith('/') ? url : `${url}/`);
  }

  /**
   * Calls the method that `path` names, such as `store/read`, and returns its result. The first line of the request's
   * body has the arguments. For an upload, the rest of the body is the file's `content`.
   *
   * @throws Failure `dev-unreachable`, `dev-refused`, or whatever the method has thrown on the server
   */
  async call<Value>(
    path: string,
    args: readonly unknown[] = [],
    content: readonly Uint8Array[] = [],
  ): Promise<Value> {
    const body = Buffer.concat([Buffer.from(`${encode(args)}\n`), ...content]);
    const { host } = this.#url;
    const response = await this.#post(path, body).catch((cause: unknown) => {
      const message = `lanekeeper dev doesn't answer at ${host}. Start it with "npx --no-install lanekeeper dev", or unset ${environmentVariables.dev} to use AWS`;
      throw unavailable('dev-unreachable', message, { cause });
    });
    if (!response.isFromDev)
      throw fatal(
        'dev-refused',
        `the server at ${host} is not lanekeeper dev. Start "npx --no-install lanekeeper dev", and load .lanekeeper/dev.env again`,
      );
    if (response.status !== 200) throw fatal('dev-refused', response.text);
    return decodeAnswer(response.text);
  }

  /** Calls a method that returns an async iterable, and fetches each page only when the caller needs it. */
  async *iterate<Item>(path: string, args: readonly unknown[]): AsyncGenerator<Item> {
    let page = await this.call<Page<Item>>(path, args);
    try {
      yield* page.items;
      while (page.cursor !== undefined) {
        page = await this.call('cursor/next', [page.cursor]);
        yield* page.items;
      }
    } finally {
      if (page.cursor !== undefined) await this.call('cursor/close', [page.cursor]).catch(() => {});
    }
  }

  async #post(
    path: string,
    body: Buffer,
  ): Promise<{ status: number; isFromDev: boolean; text: string }> {
    const options = { method: 'POST', agent: this.#agent, headers: this.#headers };
    const outgoing = request(new URL(path, this.#url), options);
    try {
      // The empty listener keeps an `error` event from crashing the process. No error is lost: `once` rejects if the
      // request fails before the response begins, and `text` rejects if it fails while we read the response.
      outgoing.on('error', () => {}).end(body);
      const [response] = await once(outgoing, 'response');
      const isFromDev = versionHeader in response.headers;
      return { status: response.statusCode, isFromDev, text: await text(response) };
    } catch (error) {
      // The server closes idle connections. If it closes one just as we reuse it, the server has not read our
      // request, so we can send the request again.
      if (outgoing.reusedSocket) return this.#post(path, body);
      throw error;
    }
  }
}
