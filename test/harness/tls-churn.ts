/** TLS clients that come and go, and misbehave, beside one that checks every byte that it gets back. */
import { once } from 'node:events';
import { connect as connectPlainly, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectSecurely, type ConnectionOptions, type TLSSocket } from 'node:tls';

export interface ChurnTarget {
  readonly port: number;
  /** With the CA, and possibly a client certificate. */
  readonly tls: ConnectionOptions;
  /** A request with this payload, and the reply that it must get. */
  exchangeOf(payload: Buffer): { readonly request: Buffer; readonly reply: Buffer };
}

/** Returns a whole number below its argument. */
type Draw = (end: number) => number;
type Client = (target: ChurnTarget, draw: Draw) => Promise<void>;

const HOST = '127.0.0.1';
const LEAVING_MS = 50;
const SIZES = [1, 100, 16_384, 16_385, 70_000, 300_000];

const ignoringErrors = <Of extends Socket>(socket: Of): Of => socket.on('error', () => {});
const closed = (socket: Duplex): Promise<void> =>
  new Promise((resolve) => void (socket.closed ? resolve() : socket.once('close', resolve)));
const payloadOf = (draw: Draw): Buffer =>
  Buffer.alloc(SIZES[draw(SIZES.length)], `${draw(1_000_000)};`);

/** @param alter changes the ciphertext that the client sends; `count` numbers its writes from 0 */
function open(
  { port, tls }: ChurnTarget,
  draw: Draw,
  alter: (bytes: Buffer, count: number) => Buffer | undefined = (bytes) => bytes,
): { tcp: Socket; socket: TLSSocket } {
  const tcp = ignoringErrors(connectPlainly({ host: HOST, port, noDelay: true }));
  let count = 0;
  const between = new Duplex({
    read() {},
    write(bytes: Buffer, _encoding, done) {
      const altered = alter(bytes, count++);
      if (altered === undefined) tcp.end(bytes.subarray(0, draw(bytes.length)));
      else tcp.write(altered);
      done();
    },
  });
  tcp.on('data', (bytes) => between.push(bytes)).on('close', () => between.destroy());
  const maxVersion = draw(3) === 0 ? 'TLSv1.2' : 'TLSv1.3';
  const socket = connectSecurely({ ...tls, host: HOST, socket: between, maxVersion });
  return { tcp, socket: ignoringErrors(socket) };
}

/** @throws {Error} unless the exact reply arrives */
async function checkExchange(socket: TLSSocket, target: ChurnTarget, draw: Draw): Promise<void> {
  const { request, reply } = target.exchangeOf(payloadOf(draw));
  const pieces: Buffer[] = [];
  let length = 0;
  socket.write(request);
  for await (const piece of socket.iterator({ destroyOnReturn: false })) {
    if (Buffer.isBuffer(piece)) length += pieces[pieces.push(piece) - 1].length;
    if (length >= reply.length) break;
  }
  if (!Buffer.concat(pieces).equals(reply)) throw new Error('a good client got a wrong reply');
}

/** Alters one of the client's first writes, which belong to the handshake or to a request. */
const altering =
  (alter: (bytes: Buffer, draw: Draw) => Buffer | undefined): Client =>
  async (target, draw) => {
    const altered = draw(3);
    const { tcp, socket } = open(target, draw, (bytes, count) => {
      if (count !== altered) return bytes;
      setImmediate(() => tcp.end());
      return alter(Buffer.from(bytes), draw);
    });
    const { request } = target.exchangeOf(payloadOf(draw));
    socket.resume().write(request, () => socket.write(request, () => tcp.end()));
    // The server may still be waiting for the rest of a handshake.
    tcp.once('finish', () => setTimeout(() => tcp.destroy(), LEAVING_MS));
    await closed(tcp);
  };

const CHURN_CLIENTS: Readonly<Record<string, Client>> = {
  async 'asks and leaves'(target, draw) {
    const { tcp, socket } = open(target, draw);
    await checkExchange(socket, target, draw);
    tcp.end();
    await closed(tcp);
  },
  async 'resets without reading'({ port, tls, ...target }, draw) {
    const tcp = ignoringErrors(connectPlainly(port, HOST));
    const socket = ignoringErrors(connectSecurely({ ...tls, host: HOST, socket: tcp }));
    await once(socket, 'secureConnect');
    const { request } = target.exchangeOf(Buffer.alloc(300_000));
    for (let count = draw(20); count >= 0; count--) socket.write(request);
    await once(socket, 'readable');
    tcp.resetAndDestroy();
    socket.destroy();
  },
  async 'sends nothing, or plaintext'({ port }, draw) {
    const tcp = ignoringErrors(connectPlainly(port, HOST)).resume();
    await closed(tcp.end('PING\r\n'.repeat(draw(2))));
  },
  'stops within a record': altering(() => undefined),
  'flips a bit': altering((bytes, draw) => {
    bytes[draw(bytes.length)] ^= 1 << draw(8);
    return bytes;
  }),
  'repeats its records': altering((bytes) => Buffer.concat([bytes, bytes])),
  'appends noise': altering((bytes, draw) =>
    Buffer.concat([bytes, Buffer.alloc(1 + draw(40_000), draw(256))]),
  ),
  'appends an oversized record': altering((bytes) =>
    Buffer.concat([bytes, Buffer.of(0x17, 3, 3, 0xff, 0xff), Buffer.alloc(0xffff)]),
  ),
};

const WORKERS = 8;

/** Runs about `count` such clients, several at a time. */
export async function churn(target: ChurnTarget, draw: Draw, count: number): Promise<void> {
  const clients = Object.values(CHURN_CLIENTS);
  const { tcp, socket: steady } = open(target, draw);
  const run = async (_: unknown, worker: number): Promise<void> => {
    for (let done = 0; done < count / WORKERS; done++) {
      await clients[draw(clients.length)](target, draw);
      if (worker === 0) await checkExchange(steady, target, draw);
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, run));
  await checkExchange(steady, target, draw);
  await closed(tcp.end());
}

/** A seeded `Draw`. */
export function drawFrom(seed: number): Draw {
  let state = seed;
  return (end) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * end);
  };
}
