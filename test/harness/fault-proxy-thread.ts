/**
 * The thread of a `FaultProxy`. Who has opened a connection shows in its first words, since a node
 * says its id to whomever it speaks to.
 */
import { connect, createServer, type Socket } from 'node:net';
import { parentPort, receiveMessageOnPort } from 'node:worker_threads';
import type { Cut, Order } from './fault-proxy.ts';

const REAL_HOST = '127.0.0.1';
/** What somebody says first; later it says nothing new about who it is. */
const WORDS_BYTES = 64 * 1024;
/** To a meta peer, to a node that it follows, and to a witness. */
const NODE_SAYS =
  /(?:node\.(?:register|heartbeat)\r\n[^]*?"id":"|(?:HELLO|PROMISE)\r\n[^]*?\r\n)([0-9a-f]{40})/;

interface Pair {
  readonly client: Socket;
  readonly server: Socket;
  readonly port: number;
  /** The node that has opened the connection, as far as it has said so. */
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
  // The end of a connection does not pass a cut, either.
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

/** Takes the orders that wait, first: a cut holds from the moment at which the test has asked for it. */
function isCut({ from, port }: Pair): boolean {
  for (let next = receiveMessageOnPort(test); next !== undefined; next = receiveMessageOnPort(test))
    obey(next.message);
  return cut !== undefined && (from === cut.node || cut.ports.includes(port));
}
