/**
 * A client process that exceeds its quota: see `isolation.ts`.
 *
 *     node bench/support/isolation-flood.ts KIND PORT RATE SECONDS
 *
 * The tenant is named KIND, and its secret is `CACHECTL_SECRET`. It retries refused requests immediately.
 */
import { connect, type Socket } from 'node:net';

const [kind = '', port = '', rate = '', seconds = ''] = process.argv.slice(2);
const secret = process.env['CACHECTL_SECRET'] ?? '';
const LANES = 50;
const TICK_MS = 5;
const VALUE = Buffer.alloc(1024 * 1024, 'v');
/** About a tenth of a millisecond of work. */
const SCRIPT = "local n = 0 for i = 1, 2000 do n = n + i end return redis.call('GET', KEYS[1])";

const request = (...words: ReadonlyArray<string | Buffer>): Buffer =>
  Buffer.concat([
    Buffer.from(`*${words.length}\r\n`),
    ...words.flatMap((word) => [
      Buffer.from(`$${Buffer.byteLength(word)}\r\n`),
      Buffer.from(word),
      Buffer.from('\r\n'),
    ]),
  ]);

const LOGIN = request('AUTH', kind, secret);
const GET = request('GET', 'key:1');
const REQUESTS: Readonly<Record<string, () => Buffer>> = {
  scripts: () => request('EVAL', SCRIPT, '1', 'key:1'),
  values: () => request('SET', `large:${Math.floor(Math.random() * 20)}`, VALUE),
};

let due = 0;

/** Sends its next request once the last one is answered. */
class Lane {
  readonly #socket: Socket;
  #isBusy = true;

  constructor() {
    this.#socket = connect(Number(port), '127.0.0.1');
    this.#socket.write(LOGIN);
    this.#socket.on('data', () => (this.#isBusy = false));
    this.#socket.on('error', () => {});
  }

  send(bytes: Buffer): boolean {
    if (this.#isBusy) return false;
    this.#isBusy = true;
    this.#socket.write(bytes);
    return true;
  }
}

/** Connects, logs in, sends one request, and disconnects. */
function visit(): void {
  const socket = connect(Number(port), '127.0.0.1');
  let text = '';
  socket.on('error', () => {});
  socket.on('data', (reply) => {
    text += String(reply);
    if (text.startsWith('-') || text.length > '+OK\r\n'.length) socket.destroy();
  });
  socket.write(Buffer.concat([LOGIN, GET]));
}

const make = REQUESTS[kind];
const lanes = kind === 'connections' ? [] : Array.from({ length: LANES }, () => new Lane());
let next = 0;
setInterval(() => {
  due += (Number(rate) * TICK_MS) / 1000;
  for (; due >= 1; due--) {
    if (kind === 'connections') visit();
    else {
      for (let tries = 0; tries < LANES && !lanes[next++ % LANES].send(make()); tries++);
    }
  }
}, TICK_MS);
setTimeout(() => process.exit(), Number(seconds) * 1000);
