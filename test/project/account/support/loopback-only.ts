// The tests load this into every Node.js process of the script. It refuses and records connections to other machines.

import { appendFileSync } from 'node:fs';
import { Socket } from 'node:net';

const { connect } = Socket.prototype;

Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
  // Node.js itself passes its arguments as one list.
  const [first, second] = args.flat() as [{ host?: string }, unknown];
  const host = first?.host ?? (typeof second === 'string' ? second : 'localhost');
  if (host === 'localhost' || host === '127.0.0.1') return Reflect.apply(connect, this, args);
  appendFileSync(process.env['TEST_REFUSED_HOSTS'] ?? '', `${host}\n`);
  throw new Error(`a test must not connect to ${host}`);
};
