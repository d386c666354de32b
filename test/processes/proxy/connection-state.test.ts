/**
 * Random orders of the commands that change a connection's state. A proxy and a node with several
 * processes must reply as a single node does, and deliver the same messages afterwards.
 */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, test } from 'vitest';
import { startCluster, startStandalone, type Shape } from '../../conformance/shapes.ts';
import { EFFORT, runs } from '../../harness/effort.ts';
import { until } from '../../harness/until.ts';
import type { WireClient } from '../../harness/wire-client.ts';

const DATABASES = ['0', '4'];
const EVENTS = ['--notify-keyspace-events', 'KEA'];

/** `login`, `wrong`, `key` and `listener` are placeholders. */
const STEPS = [
  ...['HELLO 2', 'HELLO 3', 'HELLO 3', 'HELLO 3 AUTH login', 'AUTH login', 'AUTH wrong'],
  ...DATABASES.flatMap((database) => [`SELECT ${database}`, `MULTI;SELECT ${database};EXEC`]),
  ...['', ' BCAST', ' BCAST PREFIX key', ' OPTIN', ' OPTOUT'].flatMap((mode) => [
    `HELLO 3;CLIENT TRACKING ON${mode}`,
    `CLIENT TRACKING ON REDIRECT listener${mode}`,
  ]),
  ...['CLIENT TRACKING OFF', 'CLIENT CACHING YES;GET key', 'GET key', 'GET key', 'MGET key other'],
  ...['SUBSCRIBE key', 'PSUBSCRIBE key', 'SSUBSCRIBE key', 'PSUBSCRIBE __keyspace@*__:key'],
  ...['UNSUBSCRIBE', 'PUNSUBSCRIBE', 'RESET;GET key;AUTH login', 'RESET;HELLO 3 AUTH login'],
];

class Side implements AsyncDisposable {
  readonly #shape: Shape;
  readonly #key: string;
  readonly #stack = new AsyncDisposableStack();
  readonly #heard = new Set<string>();
  #clients: WireClient[] = [];

  constructor(shape: Shape, key: string) {
    this.#shape = shape;
    this.#key = key;
  }

  /** Runs the steps, and then changes the key in each database and publishes. */
  async play(steps: readonly string[], isPipelined: boolean): Promise<string[]> {
    const { ports, operator } = this.#shape;
    const [client, listener, writer] = await Promise.all(
      [0, 1, 2].map(async () => this.#stack.use(await this.#shape.connect(ports[0], operator))),
    );
    this.#clients = [client, listener];
    const id = String(await listener.ask('CLIENT', 'ID')).slice(1, -2);
    await listener.ask('HELLO', '3');
    const requestsOf = (step: string): string[][] =>
      step
        .replace('login', `${operator.username} ${operator.password}`)
        .replace('listener', id)
        .replace(/\bkey\b/, this.#key)
        .split(';')
        .map((line) => line.split(' '));
    const replies: Buffer[] = [];
    for (const batch of isPipelined ? [steps.flatMap(requestsOf)] : steps.map(requestsOf)) {
      replies.push(...(await client.askSeveral(batch)));
    }
    replies.push(...client.pushes.filter((push) => push.includes('subscribe')));
    client.pushes.length = listener.pushes.length = 0;
    for (const database of DATABASES)
      await writer.exchange([
        ['SELECT', database],
        ['SET', this.#key, 'new'],
      ]);
    await writer.exchange([
      ['PUBLISH', this.#key, 'plain'],
      ['SPUBLISH', this.#key, 'sharded'],
    ]);
    return replies.map((reply) => String(reply).replace(/\$2\r\nid\r\n:\d+/, ''));
  }

  /** The distinct messages and invalidations so far. */
  async heard(): Promise<string[]> {
    for (const [at, client] of this.#clients.entries()) {
      const messages = [...(await client.askSeveral([])), ...client.pushes.splice(0)];
      for (const message of messages) this.#heard.add(`${at} ${this.#ofOwnKey(String(message))}`);
    }
    // Invalidating everything is always allowed.
    return [...this.#heard].filter((text) => text.includes(this.#key)).toSorted();
  }

  /** A broadcast lists several keys, and the previous run's invalidation may still be in flight. */
  #ofOwnKey(message: string): string {
    return message.replace(/(?<=invalidate\r\n)\*\d+\r\n(?:\$\d+\r\nkey:\d+:\r\n)+$/, (list) => {
      const own = list.match(/\$\d+\r\n.+\r\n/g)?.filter((key) => key.includes(this.#key)) ?? [];
      return `*${own.length}\r\n${own.join('')}`;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
  }
}

async function compare(shape: Shape): Promise<void> {
  await using single = await startStandalone(1, ...EVENTS);
  let keys = 0;
  const sequences = fc.array(fc.constantFrom(...STEPS), {
    minLength: 1,
    maxLength: 10,
    size: 'max',
  });
  const property = fc.asyncProperty(sequences, fc.boolean(), async (steps, isPipelined) => {
    const key = `key:${keys++}:`;
    await using expected = new Side(single, key);
    await using actual = new Side(shape, key);
    assert.deepEqual(
      await actual.play(steps, isPipelined),
      await expected.play(steps, isPipelined),
    );
    const heard = await expected.heard();
    const isSame = async (): Promise<void> => assert.deepEqual(await actual.heard(), heard);
    await until('the same messages arrive', isSame, { timeoutMs: 10_000 });
  });
  const examples: Array<[string[], boolean]> = [
    [['HELLO 3;CLIENT TRACKING ON BCAST', 'SELECT 4'], true],
  ];
  await fc.assert(property, { numRuns: runs(200) * EFFORT, examples, includeErrorInReport: true });
}

describe("a connection's state is the same as at a single node", () => {
  test('through a proxy', async () => {
    await using shape = await startCluster(...EVENTS);
    await compare(shape);
  });

  test('with several processes @all', async () => {
    await using shape = await startStandalone(3, ...EVENTS);
    await compare(shape);
  });
});
