/** A running shape, as the matrix uses it: routes to one shard, and operator actions. */
import { inspect } from 'node:util';
import type { WireClient } from '../harness/wire-client.ts';
import { DESCRIBE, KEYS, LIBRARY, LOAD, NO_PADDING, SCRIPT } from './examples.ts';
import { ClusterShape, type Account, type Login, type Shape } from './shapes.ts';
import { TAG } from './tag.ts';
import { until } from '../harness/until.ts';

/** `forwarded`: to the former primary, which forwards pipelined requests to the new one. */
export type Route = 'direct' | 'forwarded' | 'proxy';

/** A former primary forwards for 30 seconds. */
const FORWARDING_RENEWAL_MS = 15_000;
const NODE_DOWN = /CLUSTERDOWN/;
const ATTEMPTS_MAX = 3;
const REPLY_TIMEOUT_MS = 30_000;
const FILLER = { key: `${TAG}:filler`, bytes: 256 * 1024, countMax: 1024 };

/** Sends words as Latin-1 in one write, and returns as many replies. A hang closes the client. */
export async function send(
  client: WireClient,
  ...requests: ReadonlyArray<readonly string[]>
): Promise<string[]> {
  const encoded = requests.map((words) => words.map((word) => Buffer.from(word, 'latin1')));
  const timer = setTimeout(() => void client[Symbol.asyncDispose](), REPLY_TIMEOUT_MS);
  const replies = await client.exchange(encoded);
  clearTimeout(timer);
  return requests.map((_, at) => replies.at(at)?.toString('latin1') ?? '(closed)');
}

/** Retries, because a raised quota takes a moment to reach the node's share. */
export async function load(client: WireClient, padding = NO_PADDING): Promise<void> {
  const requests = [
    ['EVAL', SCRIPT, '1', TAG],
    ['EVAL', LOAD, `${KEYS.length}`, ...KEYS, ...padding.map(String)],
    ['SELECT', '1'],
    ['DEL', ...KEYS],
    ['SELECT', '0'],
    ['FUNCTION', 'LOAD', 'REPLACE', LIBRARY],
  ];
  const replies = await until('there is room for the data', async () => {
    const all = await send(client, ...requests);
    return !all[1].startsWith('-OOM') && all;
  });
  if (replies.some(isError)) throw new Error(`loading failed: ${replies.join('')}`);
}

export async function describeData(client: WireClient, keys = KEYS): Promise<string> {
  const [reply] = await send(client, ['EVAL_RO', DESCRIBE, `${keys.length}`, ...keys]);
  if (!reply.startsWith('$')) throw new Error(`reading the data failed: ${reply}`);
  return reply;
}

export const isError = (reply: string): boolean => /^[-(]/.test(reply);

export class Deployment {
  readonly shape: Shape;
  readonly routes: readonly Route[];
  readonly isSwitching: boolean;
  #former = { port: 0, sinceMs: -Infinity };
  #turn = 0;

  constructor(shape: Shape, routes: readonly Route[], isSwitching: boolean) {
    this.shape = shape;
    this.routes = routes;
    this.isSwitching = isSwitching;
  }

  /** Undefined if the shape has no tenants or users. */
  get cluster(): ClusterShape | undefined {
    return this.shape instanceof ClusterShape ? this.shape : undefined;
  }

  /**
   * Runs a check, and retries if it failed while a node was declared down. On an overloaded machine
   * a node can miss its lease, and lose data and connections. A crash still fails the test.
   */
  async undisturbed(check: () => Promise<void>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const before = await this.#lastNodeDown();
      try {
        return await check();
      } catch (error) {
        const isDisturbed =
          NODE_DOWN.test(inspect(error)) || (await this.#lastNodeDown()) !== before;
        if (!isDisturbed || attempt === ATTEMPTS_MAX) throw error;
      }
      await this.cluster?.cluster.untilHealthy();
      this.#former.sinceMs = -Infinity;
    }
  }

  async #lastNodeDown(): Promise<string> {
    const query = { operation: 'node.down', limit: 1 };
    return JSON.stringify((await this.cluster?.cluster.ask('event.list', query))?.events);
  }

  /** Connections to nodes that were opened before this call may no longer be on their route. */
  async prepare(route: Route): Promise<void> {
    const isFresh = Date.now() - this.#former.sinceMs < FORWARDING_RENEWAL_MS;
    if (route !== 'forwarded' || isFresh || this.cluster === undefined) return;
    this.#former = { port: (await this.cluster.switchShard()).port, sinceMs: Date.now() };
  }

  async portOf(route: Route): Promise<number> {
    const { cluster, shape } = this;
    if (cluster === undefined || route === 'proxy') {
      return shape.ports[this.#turn++ % shape.ports.length];
    }
    return route === 'direct' ? (await cluster.shard()).primary.port : this.#former.port;
  }

  async connect(route: Route, login: Login | undefined): Promise<WireClient> {
    return this.shape.connect(await this.portOf(route), login);
  }

  /** A connection without ACL rules that follows the shard. */
  async owner(account: Account = this.shape.account): Promise<WireClient> {
    return this.connect('proxy', account.owner);
  }

  /** Sends an admin command to each process that accepts clients. */
  async askAll(...words: string[]): Promise<string[]> {
    const ports = [...this.shape.ports, ...(this.cluster?.cluster.nodes ?? []).map((n) => n.port)];
    return Promise.all(
      ports.map(async (port) => {
        await using client = await this.shape.connect(port, this.shape.operator);
        const [reply] = await send(client, words);
        if (isError(reply)) throw new Error(`${words.join(' ')}: ${reply}`);
        return reply;
      }),
    );
  }

  /** Changes a parameter of each process until the result is disposed. */
  async configure(name: string, value: string): Promise<AsyncDisposable> {
    const before = (await this.askAll('CONFIG', 'GET', name)).at(-1)?.split('\r\n')[4] ?? '';
    await this.askAll('CONFIG', 'SET', name, value);
    return {
      [Symbol.asyncDispose]: async () => void (await this.askAll('CONFIG', 'SET', name, before)),
    };
  }

  /** Waits until the process with the most blocked clients has `count` of them. */
  async untilBlocked(count: number): Promise<void> {
    await until(`${count} clients are blocked`, async () => {
      const replies = await this.askAll('INFO', 'clients');
      const counts = replies.map((reply) => Number(/blocked_clients:(\d+)/.exec(reply)?.[1]));
      const atNodes = this.cluster ? counts.slice(this.shape.ports.length) : counts;
      return Math.max(...atNodes) === count && (count > 0 || Math.max(...counts) === 0);
    });
  }

  /** Keeps the account's memory full until the result is disposed. */
  async fillMemory(account: Account): Promise<AsyncDisposable> {
    const { cluster } = this;
    await using stack = new AsyncDisposableStack();
    const owner = stack.use(await this.owner(account));
    const keys = Array.from({ length: FILLER.countMax }, (_, at) => `${FILLER.key}${at}`);
    const write = async (key: string, bytes: number) =>
      (await send(owner, ['SET', key, 'x'.repeat(bytes)]))[0].startsWith('-OOM');
    stack.defer(async () => {
      await send(owner, ['DEL', ...keys]);
      await until('there is memory again', async () => !(await write(keys[0], FILLER.bytes)));
    });
    if (cluster === undefined) {
      stack.use(await this.configure('maxmemory', this.routes.includes('proxy') ? '96mb' : '32mb'));
      for (const key of keys) if (await write(key, FILLER.bytes)) break;
      await this.#topUp(owner);
      stack.defer(async () => void (await send(owner, ['DEL', `${FILLER.key}:list`])));
    } else {
      // Uses the whole quota, so that a change of a node's share cannot free memory.
      const limit = async (maxMemoryBytes: number) =>
        cluster.cluster.ask('tenant.update', { name: account.tenant, maxMemoryBytes });
      for (const key of keys.slice(0, 32)) {
        await until('there is room', async () => !(await write(key, FILLER.bytes)));
      }
      await until('the quota is lowered', async () => {
        const { usage } = await cluster.cluster.ask('tenant.show', { name: account.tenant });
        // Right after a switchover, two nodes can report the same data.
        return usage.bytes < 33 * FILLER.bytes && limit(Math.max(usage.bytes, 32 * FILLER.bytes));
      });
      stack.defer(async () => void (await limit(512 * 1024 ** 2)));
      await cluster.settle();
      await until('the quota is reached', async () => {
        await send(owner, ['DEL', keys[32]]);
        return write(keys[32], 1);
      });
    }
    return stack.move();
  }

  /** A transaction may use the headroom, so this ends well above the limit. */
  async #topUp(owner: WireClient): Promise<void> {
    const push = ['RPUSH', `${FILLER.key}:list`, 'x'.repeat(4096)];
    await until('the memory is full', async () => {
      const replies = await send(owner, ['MULTI'], ...Array.from({ length: 32 }, () => push), [
        'EXEC',
      ]);
      return replies[1].startsWith('-OOM') || (replies.at(-1)?.includes('OOM') ?? false);
    });
  }
}
