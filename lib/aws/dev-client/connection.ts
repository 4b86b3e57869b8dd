import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { fatal, unavailable } from '../../core/failures/failure.ts';
import { environmentVariables } from '../../core/resources/resources.ts';
import { decodeAnswer, encode, readVersion, versionHeader } from './encoding.ts';

/** A part of a long result, such as that of a query. `cursor` leads to the next part, if there may be one. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly cursor?: string;
}

/** Calls the services of a running `lanekeeper dev`. lib/tools/dev/memory/calls.ts lists what it answers. */
export class DevConnection {
  readonly #url: URL;
  readonly #headers = { [versionHeader]: readVersion() };
  /** The global agent may use a proxy, which must not see the token. */
  readonly #agent = new Agent({ keepAlive: true });

  /** @param url - the value of `LANEKEEPER_DEV` */
  constructor(url: string) {
    this.#url = new URL(url.endsWith('/') ? url : `${url}/`);
  }

  /**
   * Sends `POST /<token>/<port>/<method>`. The first line of the body has the arguments, and the rest is `content`.
   *
   * @throws Failure `dev-unreachable`, `dev-refused`, or that of the method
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

  /** Calls a method that returns an async iterable, and asks for each page only when the caller reads on. */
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
      // An error after the response has begun also ends the response, which reports it.
      outgoing.on('error', () => {}).end(body);
      const [response] = await once(outgoing, 'response');
      const isFromDev = versionHeader in response.headers;
      return { status: response.statusCode, isFromDev, text: await text(response) };
    } catch (error) {
      // The server closes idle connections. If it does so just as we reuse one, it has not read the request.
      if (outgoing.reusedSocket) return this.#post(path, body);
      throw error;
    }
  }
}
