/**
 * The worker thread of a `FaultProxy`. It identifies the node that opened a connection from the
 * first bytes, since a node sends its ID on every connection.
 */
import { connect, createServer, type Socket } from 'node:net';
import { parentPort, receiveMessageOnPort } from 'node:worker_threads';
import type { Cut, Order } from './fault-proxy.ts';

const REAL_HOST = '127.0.0.1';
/** Only the start of a connection is searched for the node ID. */
const WORDS_BYTES = 64 * 1024;
/** Matches the ID that a node sends to a meta peer, a replication source or a witness. */
const NODE_SAYS =
  /(?:node\.(?:register|heartbeat)\r\n[^]*?"id":"|(?:HELLO|PROMISE)\r\n[^]*?\r\n)([0-9a-f]{40})/;

interface Pair {
  readonly client: Socket;
  readonly server: Socket;
  readonly port: number;
  /** The node that opened the connection, once it has sent its ID. */
  from: string | undefined;
  wordsHeard: number;
}

if (parentPort === null) throw new Error('this is the thread of a FaultProxy');
const test = parentPort;
let cut: Cut | undefined;
const held: Array<() => void> = [];

test.on('message', obey);

function obey(order: Order): void {
  if (order.kind === 'forward') {
    const { host, port } = order;
    const server = createServer({ noDelay: true }, (client) => accept(client, port));
    server.listen(port, host, () => test.postMessage(port, []));
  } else if (order.kind === 'cut') {
    cut = order.cut;
  } else {
    cut = undefined;
    for (const go of held.splice(0)) go();
  }
}

function accept(client: Socket, port: number): void {
  const server = connect({ host: REAL_HOST, port, noDelay: true });
  const pair: Pair = { client, server, port, from: undefined, wordsHeard: 0 };
  client.on('data', (bytes: Buffer) => {
    if (pair.wordsHeard < WORDS_BYTES) overhear(pair, bytes);
    pass(pair, client, server, bytes);
  });
  server.on('data', (bytes: Buffer) => pass(pair, server, client, bytes));
  const destroy = (): void => {
    client.destroy();
    server.destroy();
  };
  // A partition also delays the close of a connection.
  const end = (): void => {
    if (isCut(pair)) held.push(destroy);
    else destroy();
  };
  for (const socket of [client, server]) socket.on('error', end).on('close', end);
}

function overhear(pair: Pair, bytes: Buffer): void {
  pair.wordsHeard += bytes.length;
  pair.from ??= NODE_SAYS.exec(bytes.toString('latin1'))?.[1];
}

function pass(pair: Pair, from: Socket, to: Socket, bytes: Buffer): void {
  if (isCut(pair)) {
    from.pause();
    held.push(() => {
      to.write(bytes);
      from.resume();
    });
  } else if (!to.write(bytes) && !from.isPaused()) {
    from.pause();
    to.once('drain', () => from.resume());
  }
}

/** Processes pending orders first, so that a partition applies as soon as the test requests it. */
function isCut({ from, port }: Pair): boolean {
  for (let next = receiveMessageOnPort(test); next !== undefined; next = receiveMessageOnPort(test))
    obey(next.message);
  return cut !== undefined && (from === cut.node || cut.ports.includes(port));
}
