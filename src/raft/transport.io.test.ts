import fc from 'fast-check';
import { describe, expect, test } from 'vitest';

import { EFFORT } from '../../test/harness/effort.ts';
import {
  OutputBuffer,
  type Address,
  type Connection,
  type Runtime,
} from '../base/runtime/index.ts';
import { createRuntime } from '../base/runtime/node/index.ts';
import type { NetworkSettings, SimProcess } from '../sim/index.ts';
import { entry } from '../../test/harness/simulated/wal.ts';
import { PeerTransport, TRANSPORT_LIMITS, type TransportOptions } from './transport.ts';
import { asClusterId, asIndex, asPeerId, asTerm, type Message, type PeerId } from './types.ts';
import { SimWorld } from '../../test/harness/simulated/world.ts';
import { until } from '../../test/harness/until.ts';

const START_MS = 10;
const GREEN = asClusterId('green');
const addressOf = (name: string): Address => ({ host: name, port: 7 });

/** A simulated peer process. */
interface Peer {
  readonly process: SimProcess;
  transport: PeerTransport;
  readonly received: Message[];
  readonly unreachable: PeerId[];
  readonly warnings: string[];
  runtime: Runtime;
}

class Cluster extends SimWorld {
  readonly peers = new Map<string, Peer>();

  constructor(settings: Partial<NetworkSettings> = {}, seed = 1) {
    super({ seed, network: { giveUpUs: 60_000_000, ...settings } });
  }

  addPeer(
    name: string,
    options: Partial<TransportOptions> = {},
    peers: readonly string[] = [],
  ): Peer {
    const received: Message[] = [];
    const unreachable: PeerId[] = [];
    const warnings: string[] = [];
    this.spawn(name, (given) => {
      const process = this.process(name);
      const runtime: Runtime = {
        ...given,
        log: {
          write: (_level, text, fields) => warnings.push(`${text}: ${fields?.['reason']}`),
        },
      };
      const transport = new PeerTransport(runtime, {
        cluster: GREEN,
        peer: asPeerId(name),
        store: new Uint8Array(16).fill(name.length + name.charCodeAt(0)),
        address: addressOf(name),
        ...options,
      });
      transport.start({
        onMessage: (each) => received.push(each),
        onUnreachable: (peer) => unreachable.push(peer),
      });
      transport.listen(addressOf(name), (error) => {
        if (error !== undefined) throw error;
      });
      // By then all other peers are listening.
      const known = new Map(peers.map((each) => [asPeerId(each), addressOf(each)]));
      runtime.timers.after(START_MS, () => transport.setPeers(known));
      const peer = this.peers.get(name);
      if (peer === undefined)
        this.peers.set(name, { process, transport, received, unreachable, warnings, runtime });
      else Object.assign(peer, { transport, runtime });
    });
    return this.peers.get(name) ?? expect.unreachable();
  }

  /** Sends a message, and waits long enough for it to arrive. */
  sendAndWait(from: Peer, sent: Message): void {
    from.transport.send(sent);
    this.run(100);
  }
}

/** Two peers that know each other. */
function makePair(
  settings: Partial<NetworkSettings> = {},
  seed = 1,
): { cluster: Cluster; a: Peer; b: Peer } {
  const cluster = new Cluster(settings, seed);
  const a = cluster.addPeer('a', {}, ['a', 'b']);
  const b = cluster.addPeer('b', {}, ['a', 'b']);
  return { cluster, a, b };
}

function message(from: string, to: string, number: number, length = 10): Message {
  return {
    kind: 'append',
    cluster: GREEN,
    from: asPeerId(from),
    to: asPeerId(to),
    term: asTerm(1),
    previousIndex: asIndex(number),
    previousTerm: asTerm(0),
    entries: [entry(number + 1, 1, String(number).padEnd(length, '.'))],
    commit: asIndex(0),
  };
}

/** Records the times of the peer's connection attempts from now on. */
function recordAttempts({ runtime: { network, clock } }: Peer): readonly number[] {
  const timesUs: number[] = [];
  const connect = network.connect.bind(network);
  network.connect = (address, handler) => {
    timesUs.push(clock.monotonicUs());
    return connect(address, handler);
  };
  return timesUs;
}

const numbersOf = (received: readonly Message[]): number[] =>
  received.map((each) => (each.kind === 'append' ? each.previousIndex : -1));

describe('between two peers', () => {
  test('messages arrive unchanged and in order, both ways', () => {
    const { cluster, a, b } = makePair();
    const [there, back] = [
      [0, 1, 2],
      [7, 8],
    ];
    cluster.run(START_MS);
    // This includes messages sent before the connection exists.
    for (const number of there) a.transport.send(message('a', 'b', number));
    cluster.run(100);
    for (const number of back) b.transport.send(message('b', 'a', number));
    cluster.run(100);
    expect(b.received).toEqual(there.map((number) => message('a', 'b', number)));
    expect(a.received).toEqual(back.map((number) => message('b', 'a', number)));
    expect([...a.unreachable, ...b.unreachable, ...a.warnings, ...b.warnings]).toEqual([]);
  });

  test('callbacks are never invoked synchronously', () => {
    const { cluster, a } = makePair();
    cluster.run(100);
    a.transport.send(message('a', 'unknown', 1));
    expect(a.unreachable).toEqual([]);
    cluster.run(1);
    expect(a.unreachable).toEqual(['unknown']);
  });

  test('a peer that is down is reported unreachable, and reconnected when it returns', () => {
    const { cluster, a, b } = makePair();
    cluster.run(100);
    cluster.sendAndWait(a, message('a', 'b', 999));
    b.process.kill();
    cluster.run(100);
    expect(new Set(a.unreachable)).toEqual(new Set(['b']));
    for (let number = 0; number < 600; number++) {
      cluster.sendAndWait(a, message('a', 'b', number));
    }
    expect(new Set(a.unreachable)).toEqual(new Set(['b']));
    // The failure is not logged again on each retry.
    expect(a.warnings.length).toBeLessThanOrEqual(2);
    b.process.start();
    cluster.run(TRANSPORT_LIMITS.retryMaxMs + 100);
    cluster.sendAndWait(a, message('a', 'b', 1000));
    expect(numbersOf(b.received)).toContain(1000);
    expect(numbersOf(b.received)).not.toContain(3);
  });

  test('messages queued for a failed connection attempt are dropped', () => {
    const { cluster, a, b } = makePair();
    const link = cluster.simulation.network.link(a.process, b.process);
    cluster.simulation.network.cut(link);
    cluster.run(START_MS * 2);
    a.transport.send(message('a', 'b', 1));
    cluster.run(TRANSPORT_LIMITS.connectTimeoutMs);
    expect(a.unreachable).toEqual(['b']);
    cluster.simulation.network.heal(link);
    cluster.run(10_000);
    cluster.sendAndWait(a, message('a', 'b', 2));
    expect(numbersOf(b.received)).toEqual([2]);
  });

  test('connection attempts back off, with jitter', () => {
    const times = [1, 2].map((seed) => {
      const { cluster, a, b } = makePair({}, seed);
      b.process.kill();
      const attempts = recordAttempts(a);
      cluster.run(60_000);
      expect(attempts.length).toBeGreaterThan(25);
      expect(attempts.length).toBeLessThan(70);
      return attempts;
    });
    expect(times[0]).not.toEqual(times[1]);
  });

  test('a black-holed connection is dropped long before the TCP timeout', () => {
    const { cluster, a, b } = makePair();
    cluster.run(100);
    cluster.simulation.network.loseConnections(a.process, b.process);
    const { pingIntervalMs, silenceMaxMs, retryMaxMs } = TRANSPORT_LIMITS;
    cluster.run(pingIntervalMs * 2 + silenceMaxMs + retryMaxMs);
    expect(a.unreachable).toContain('b');
    expect(a.warnings.join()).toContain('no answer for 3000 ms');
    a.transport.send(message('a', 'b', 5));
    b.transport.send(message('b', 'a', 6));
    cluster.run(100);
    expect(numbersOf(b.received)).toEqual([5]);
    expect(numbersOf(a.received)).toEqual([6]);
  });

  test('the send queue is bounded, and overflow is dropped and reported', () => {
    const queueBytesMax = 1024 * 1024;
    const cluster = new Cluster();
    const a = cluster.addPeer('a', { limits: { queueBytesMax } }, ['b']);
    const b = cluster.addPeer('b', {}, ['a']);
    cluster.run(100);
    const link = cluster.simulation.network.link(a.process, b.process);
    cluster.simulation.network.cut(link);
    const length = 32 * 1024;
    for (let number = 0; number < (queueBytesMax / length) * 2; number++) {
      a.transport.send(message('a', 'b', number, length));
    }
    cluster.run(10);
    expect(a.unreachable).toEqual(['b']);
    cluster.simulation.network.heal(link);
    cluster.run(1000);
    const numbers = numbersOf(b.received);
    expect(numbers.length * length).toBeLessThanOrEqual(queueBytesMax);
    expect(numbers.length * length).toBeGreaterThan(queueBytesMax / 2);
    expect(numbers).toEqual(numbers.map((_, number) => number));
  });

  test('a single message larger than the queue limit is still sent', () => {
    const cluster = new Cluster();
    const a = cluster.addPeer('a', { limits: { queueBytesMax: 100 } }, ['b']);
    const b = cluster.addPeer('b');
    cluster.run(START_MS);
    cluster.sendAndWait(a, message('a', 'b', 1, 5000));
    cluster.sendAndWait(a, message('a', 'b', 2, 5000));
    expect(numbersOf(b.received)).toEqual([1, 2]);
  });
});

const RUNS = 15 * EFFORT;
const GREETING_ALTERED = { seed: 362_712_395, reset: 0 };

test('under network faults, each message arrives at most once and unaltered', () => {
  const settings = fc.record({
    seed: fc.nat(),
    loss: fc.nat(30),
    reset: fc.nat(5),
    split: fc.nat(100),
    bitFlip: fc.nat(5),
    replay: fc.nat(20),
    spreadUs: fc.nat(50_000),
  });
  let delivered = 0;
  let altered = 0;
  fc.assert(
    fc.property(settings, ({ seed, spreadUs, ...chances }) => {
      const { cluster, a, b } = makePair(
        {
          latency: { shape: 'uniform', minUs: 100, spreadUs },
          loss: [chances.loss, 100],
          reset: [chances.reset, 100],
          split: [chances.split, 100],
          bitFlip: [chances.bitFlip, 100],
          replay: [chances.replay, 100],
        },
        seed,
      );
      for (let number = 0; number < 150; number++) {
        a.transport.send(message('a', 'b', number, (number * 97) % 3000));
        cluster.run(20);
      }
      cluster.run(5000);
      for (const each of b.received) {
        const [number] = numbersOf([each]);
        expect(each).toEqual(message('a', 'b', number, (number * 97) % 3000));
      }
      const numbers = numbersOf(b.received);
      // Two connections may briefly overlap, so order holds only per connection.
      expect(new Set(numbers).size).toBe(numbers.length);
      delivered += numbers.length;
      if (b.warnings.join().includes('is corrupt')) altered += 1;
    }),
    {
      numRuns: RUNS,
      // Regression: a bit flip in a handshake attributed messages to another peer.
      examples: [
        [{ ...GREETING_ALTERED, loss: 7, split: 54, bitFlip: 2, replay: 17, spreadUs: 23_229 }],
        [{ ...GREETING_ALTERED, loss: 0, split: 31, bitFlip: 1, replay: 0, spreadUs: 0 }],
      ],
    },
  );
  expect(delivered).toBeGreaterThan(RUNS * 20);
  expect(altered).toBeGreaterThan(RUNS / 12);
});

describe('a handshake is rejected with a reason on both sides', () => {
  const refusal = (options: Partial<TransportOptions>, dialled = 'b'): { a: Peer; b: Peer } => {
    const cluster = new Cluster();
    const b = cluster.addPeer('b');
    const a = cluster.addPeer('a', options);
    cluster.run(START_MS);
    a.transport.setPeers(new Map([[asPeerId(dialled), addressOf('b')]]));
    cluster.run(5000);
    expect(b.warnings.length).toBeGreaterThan(0);
    expect(a.warnings).toHaveLength(1);
    expect(b.warnings[0].replace('connection rejected: ', '')).toBe(
      a.warnings[0].replace('messages to a peer are being lost: REFUSED ', ''),
    );
    return { a, b };
  };

  test('from another cluster', () => {
    const { a } = refusal({ cluster: asClusterId('blue') });
    expect(a.warnings[0]).toContain('this is a peer of cluster green, and not of blue');
  });

  test('meant for another peer', () => {
    const { a } = refusal({}, 'c');
    expect(a.warnings[0]).toContain('this is peer b, and not c: correct the address of c');
  });

  test('from a second peer with the same name, while the first is connected', () => {
    const cluster = new Cluster();
    cluster.addPeer('b');
    const first = cluster.addPeer('a', {}, ['b']);
    cluster.run(1000);
    const second = cluster.addPeer('a2', { peer: asPeerId('a') }, ['b']);
    cluster.run(3000);
    expect(second.warnings[0]).toContain('another peer named a is connected, with other data');
    expect(first.warnings).toEqual([]);
    // Once the first is gone, the second is accepted.
    first.process.kill();
    cluster.run(TRANSPORT_LIMITS.retryMaxMs + 100);
    cluster.sendAndWait(second, message('a', 'b', 4));
    expect(numbersOf(cluster.peers.get('b')?.received ?? [])).toEqual([4]);
  });

  test('but not because of a peer that has lost power', () => {
    const cluster = new Cluster();
    const b = cluster.addPeer('b');
    const first = cluster.addPeer('a', {}, ['b']);
    cluster.run(1000);
    first.process.losePower('keep');
    const second = cluster.addPeer('a2', { peer: asPeerId('a') }, ['b']);
    cluster.run(TRANSPORT_LIMITS.idleMaxMs * 2 + TRANSPORT_LIMITS.retryMaxMs);
    cluster.sendAndWait(second, message('a', 'b', 4));
    expect(numbersOf(b.received)).toEqual([4]);
  });

  test('with an unsupported version or malformed input', () => {
    const cluster = new Cluster();
    const b = cluster.addPeer('b');
    const stranger = cluster.addPeer('a');
    const hello = (min: string, max: string): string => {
      const args = ['RAFT.HELLO', min, max, 'green', 'a', 'b', '0'.repeat(32), 'a', '7'];
      return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`;
    };
    const answerTo = (said: string): string => {
      let answer = '';
      stranger.runtime.network.connect(addressOf('b'), {
        onConnect: (connection: Connection) => {
          connection.start({
            onData: (bytes, start, end) => {
              answer += Buffer.from(bytes.subarray(start, end)).toString();
            },
            onDrain: () => undefined,
            onEnd: () => (answer += ' end'),
            onClose: () => undefined,
          });
          const output = new OutputBuffer(64);
          output.append(Buffer.from(said));
          connection.send(output);
        },
        onError: (error) => (answer = error.code),
      });
      cluster.run(500);
      return answer;
    };
    expect(answerTo(hello('2', '3'))).toMatch(
      /^-REFUSED this peer speaks versions 1 to 1 .* 2 to 3.*\r\n end$/,
    );
    expect(answerTo(hello('1', '3'))).toMatch(/^\*3\r\n:1\r\n:\d+\r\n\$32\r\n/);
    expect(answerTo('GET / HTTP/1.1\r\n\r\n')).toMatch(/^-REFUSED .*\r\n end$/);
    expect(answerTo('PING\r\n')).toMatch(/^-REFUSED expected RAFT.HELLO: this port is for peers/);
    expect(answerTo('*1\r\n$10\r\nRAFT.HELLO\r\n')).toMatch(/^-REFUSED malformed RAFT.HELLO/);
    expect(answerTo('*1000000\r\n')).toMatch(/^-REFUSED/);
    expect(answerTo(`*2\r\n$8\r\nRAFT.MSG\r\n$${TRANSPORT_LIMITS.messageBytesMax * 4}\r\n`)).toBe(
      '',
    );
    expect(answerTo(`${hello('1', '1')}*2\r\n$8\r\nRAFT.MSG\r\n$3\r\nabc\r\n`)).toContain(
      '-REFUSED a message is corrupt',
    );
    expect(answerTo(`${hello('1', '1')}*1\r\n$4\r\nQUIT\r\n`)).toContain('-REFUSED not a request');
    // Half a handshake, then silence.
    answerTo('*9\r\n');
    cluster.run(TRANSPORT_LIMITS.greetingTimeoutMs);
    expect(b.warnings.join()).toContain('the handshake timed out');
    expect(b.received).toEqual([]);
  });

  test('above the connection limit, by closing the connection', () => {
    const cluster = new Cluster();
    cluster.addPeer('b', { limits: { inboundMax: 2, greetingTimeoutMs: 60_000 } });
    const stranger = cluster.addPeer('a');
    let closed = 0;
    for (let count = 0; count < 5; count++) {
      stranger.runtime.network.connect(addressOf('b'), {
        onConnect: (connection) =>
          connection.start({
            onData: () => undefined,
            onDrain: () => undefined,
            onEnd: () => (closed += 1),
            onClose: () => (closed += 1),
          }),
        onError: () => (closed += 1),
      });
    }
    cluster.run(1000);
    expect(closed).toBe(3);
  });
});

describe('a transport', () => {
  test('of a joining peer replies to peers that it does not know yet', () => {
    const cluster = new Cluster();
    const leader = cluster.addPeer('leader', {}, ['joiner']);
    const joiner = cluster.addPeer('joiner');
    cluster.run(START_MS);
    cluster.sendAndWait(leader, message('leader', 'joiner', 1));
    expect(numbersOf(joiner.received)).toEqual([1]);
    cluster.sendAndWait(joiner, message('joiner', 'leader', 2));
    expect(numbersOf(leader.received)).toEqual([2]);
    leader.process.kill();
    cluster.run(TRANSPORT_LIMITS.idleMaxMs * 2);
    joiner.unreachable.length = 0;
    const attempts = recordAttempts(joiner);
    cluster.run(60_000);
    expect(attempts).toEqual([]);
    joiner.transport.send(message('joiner', 'leader', 3));
    cluster.run(1);
    expect(joiner.unreachable).toEqual(['leader']);
  });

  test('follows the configuration: it uses a new address and drops a removed peer', () => {
    const { cluster, a, b } = makePair();
    const c = cluster.addPeer('c', { peer: asPeerId('b'), store: new Uint8Array(16) });
    cluster.run(100);
    a.transport.setPeers(new Map([[asPeerId('b'), addressOf('c')]]));
    cluster.run(100);
    cluster.sendAndWait(a, message('a', 'b', 1));
    expect(numbersOf(c.received)).toEqual([1]);
    expect(b.received).toEqual([]);
    b.process.kill();
    cluster.run(100);
    a.transport.setPeers(new Map());
    cluster.sendAndWait(a, message('a', 'b', 2));
    expect(numbersOf(c.received)).toEqual([1]);
    expect(a.unreachable).toContain('b');
  });

  test('refuses to send as another peer, or to itself', () => {
    const { a } = makePair();
    expect(() => a.transport.send(message('b', 'a', 1))).toThrow('another sender');
    expect(() => a.transport.send({ ...message('a', 'b', 1), cluster: asClusterId('x') })).toThrow(
      'another sender',
    );
    expect(() => a.transport.send(message('a', 'a', 1))).toThrow('addressed to its sender');
  });

  test('neither sends nor receives once it is stopped', () => {
    const { cluster, a, b } = makePair();
    cluster.run(100);
    let isStopped = false;
    const attempts = recordAttempts(a);
    a.transport.stop(() => (isStopped = true));
    a.unreachable.length = 0;
    a.transport.send(message('a', 'b', 1));
    b.transport.send(message('b', 'a', 2));
    cluster.run(10_000);
    expect(isStopped).toBe(true);
    expect([a.received, b.received, a.unreachable]).toEqual([[], [], []]);
    expect(b.unreachable).toContain('a');
    expect(attempts).toEqual([]);
  });
});

test('delivers messages in order over real sockets', async () => {
  const runtime = createRuntime({ log: { level: 'error' } });
  const names = ['a', 'b'] as const;
  const transports = names.map(
    (name) =>
      new PeerTransport(runtime, {
        cluster: GREEN,
        peer: asPeerId(name),
        store: new Uint8Array(16),
        address: { host: '127.0.0.1', port: 0 },
      }),
  );
  const [a, b] = transports;
  const count = 5000;
  const received: Message[] = [];
  b.start({ onMessage: (each) => received.push(each), onUnreachable: () => undefined });
  a.start({ onMessage: () => undefined, onUnreachable: () => undefined });
  const address = await new Promise<Address>((resolve, reject) => {
    b.listen({ host: '127.0.0.1', port: 0 }, (error, bound) =>
      error === undefined ? resolve(bound) : reject(error),
    );
  });
  a.setPeers(new Map([[asPeerId('b'), address]]));
  for (let number = 0; number < count; number++) a.send(message('a', 'b', number, number % 2000));
  const isDone = (length: number): boolean => length >= count;
  await until('all messages have arrived', () => received.length, { isDone });
  expect(numbersOf(received)).toEqual(Array.from({ length: count }, (_, number) => number));
  expect(received[4321]).toEqual(message('a', 'b', 4321, 4321 % 2000));
  await Promise.all(transports.map((each) => new Promise<void>((resolve) => each.stop(resolve))));
});
