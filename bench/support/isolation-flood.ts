/**
 * A client process that exceeds its quota: see `isolation.ts`. It prints the admitted rate of
 * requests, value bytes or connections.
 *
 *     node bench/support/isolation-flood.ts KIND PORT TENANT RATE SECONDS
 *
 * The secret is `CACHECTL_SECRET`. It retries refused requests immediately.
 */
import { connect, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';

const [kind = '', port = '', tenant = '', rate = '', seconds = ''] = process.argv.slice(2);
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

const LOGIN = request('AUTH', tenant, secret);
const GET = request('GET', 'key:1');
const REQUESTS: Readonly<Record<string, () => Buffer>> = {
  scripts: () => request('EVAL', SCRIPT, '1', 'key:1'),
  values: () => request('SET', `large:${Math.floor(Math.random() * 20)}`, VALUE),
};

let admitted = 0;
let due = 0;
/** Timing starts at the first reply, because the first login is slow. */
let untilMs: number | undefined;
const begin = (): unknown => (untilMs ??= performance.now() + Number(seconds) * 1000);
const isOver = (): boolean => performance.now() >= (untilMs ?? Infinity);

/** Sends its next request once the last one is answered. */
class Lane {
  readonly #socket: Socket;
  #isBusy = true;

  constructor() {
    this.#socket = connect(Number(port), '127.0.0.1');
    this.#socket.write(LOGIN);
    let isLoggedIn = false;
    this.#socket.on('data', (reply) => {
      begin();
      if (isLoggedIn && reply[0] !== 0x2d) admitted++;
      isLoggedIn = true;
      this.#isBusy = false;
    });
    this.#socket.on('error', () => {});
  }

  send(bytes: Buffer): boolean {
    if (this.#isBusy) return false;
    this.#isBusy = true;
    this.#socket.write(bytes);
    return true;
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** Connects, logs in, sends one request, and disconnects. */
function visit(): void {
  const socket = connect(Number(port), '127.0.0.1');
  let text = '';
  socket.on('error', () => {});
  socket.on('data', (reply) => {
    begin();
    text += String(reply);
    if (text.startsWith('-')) socket.destroy();
    else if (text.length > '+OK\r\n'.length) {
      admitted++;
      socket.destroy();
    }
  });
  socket.write(Buffer.concat([LOGIN, GET]));
}

const make = REQUESTS[kind];
const lanes = kind === 'connections' ? [] : Array.from({ length: LANES }, () => new Lane());
let next = 0;
const timer = setInterval(() => {
  due += (Number(rate) * TICK_MS) / 1000;
  for (; due >= 1; due--) {
    if (kind === 'connections') visit();
    else {
      for (let tries = 0; tries < LANES && !lanes[next++ % LANES].send(make()); tries++);
    }
  }
  if (!isOver()) return;
  clearInterval(timer);
  for (const lane of lanes) lane.close();
  process.stdout.write(`${admitted / Number(seconds)}\n`);
}, TICK_MS);
