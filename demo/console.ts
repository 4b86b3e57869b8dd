// `npm start`: the console with a playground that runs the shop and its tutorials.

import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { servePlayground, serverOptions } from '../lib/cli/console.ts';
import { createShopPlayground } from './shop/playground.ts';

const { values } = parseArgs({ options: serverOptions, allowNegative: true });
const terminal = {
  env: process.env,
  print: console.log,
  log: console.error,
  progress: { setDetail() {}, end() {} },
  async waitForInterrupt() {
    await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
  },
};
await servePlayground(terminal, createShopPlayground, values);
