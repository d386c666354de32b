/** A cache node and a real `redis-server` that are sent the same requests. */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCacheNode, type RunningNode } from '../harness/cache-node.ts';
import { startProxiedCluster } from '../harness/proxied-cluster.ts';
import { startRedisServer, type RedisServer } from '../harness/redis-server.ts';
import { until } from '../harness/until.ts';
import { WireClient } from '../harness/wire-client.ts';
import { compareReplies } from './compare.ts';
import type { Sequence, Step, Token } from './requests.ts';

/** Both servers get the same limits, so that they refuse the same requests. */
const VALUE_BYTES_MAX = 1024 * 1024;
const SMALL = [
  ['hash-max-listpack-entries', '4'],
  ['set-max-intset-entries', '4'],
  ['zset-max-listpack-entries', '4'],
  ['stream-node-max-entries', '3'],
] as const;
const SOON_MS = 80;
/** Requests must finish at least this long before a short TTL expires. */
const SOON_MARGIN_MS = 15;
const FAR_MS = 5_000_000_000;
/** Long TTLs are this far apart, so that no delay can change their order. */
const FAR_STEP_MS = 1_000_000;
/** The last attempt allows a second per request, which is enough on the busiest machine. */
const ATTEMPTS = 10;

export class Pair implements AsyncDisposable {
  readonly redis: RedisServer;
  readonly node: RunningNode;

  private constructor(redis: RedisServer, node: RunningNode) {
    this.redis = redis;
    this.node = node;
  }

  /**
   * Starts standalone servers or one-node clusters. With `proxy`, a proxy in front of three nodes
   * replaces the node.
   */
  static async start(mode: 'alone' | 'cluster' | 'proxy' = 'alone'): Promise<Pair> {
    const redis = await startRedisServer(
      ...['--proto-max-bulk-len', `${VALUE_BYTES_MAX}`],
      ...['--maxmemory', '1gb', '--maxmemory-policy', 'allkeys-lru'],
      ...['--cluster-enabled', mode === 'cluster' ? 'yes' : 'no'],
    );
    if (mode === 'cluster') await ownAllSlots(redis.port);
    const settings = { valueBytesMax: VALUE_BYTES_MAX };
    const isProxied = mode === 'proxy';
    const node = isProxied ? startProxiedCluster(3, settings) : startCacheNode(settings);
    const pair = new Pair(redis, await node);
    // Behind a proxy, each node would have to be configured separately.
    if (!isProxied) await pair.#shrinkSmall();
    return pair;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
    await this.redis.stop();
  }

  /** Lowers the limits of the compact encodings, so that collections often change encoding. */
  async #shrinkSmall(): Promise<void> {
    for (const { port } of [this.redis, this.node]) {
      await using client = await WireClient.to(port);
      for (const [name, value] of SMALL) await client.ask('CONFIG', 'SET', name, value);
    }
  }

  /** Describes the first difference; undefined if there is none. */
  async compare(sequence: Sequence): Promise<string | undefined> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const run = new Run(sequence, SOON_MS * 2 ** attempt);
      const outcome = await run.on(this.redis.port, this.node.port);
      if (outcome === 'not comparable') return undefined;
      if (outcome !== 'too slow') return outcome;
    }
    throw new Error('the machine is too busy for anything to be due soon');
  }
}

async function ownAllSlots(port: number): Promise<void> {
  await using client = await WireClient.to(port);
  await client.ask('CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
  await until('the cluster is up', async () =>
    (await client.ask('CLUSTER', 'INFO')).includes('cluster_state:ok'),
  );
}

/** One attempt, in which short TTLs expire after `soonMs`. */
class Run {
  readonly #sequence: Sequence;
  readonly #soonMs: number;
  #beganAtMs = 0;
  /** Whether a short TTL was set since the last wait. If not, requests may take any time. */
  #isAnyDueSoon = false;
  #tokens = 0;
  /** Whether the hit and miss counters are still expected to match. */
  #countsAlike = true;

  constructor(sequence: Sequence, soonMs: number) {
    this.#sequence = sequence;
    this.#soonMs = soonMs;
  }

  async on(redisPort: number, ourPort: number): Promise<string | undefined> {
    await using redis = await WireClient.to(redisPort);
    await using ours = await WireClient.to(ourPort);
    const both = [redis, ours] as const;
    const protocol = ['HELLO', `${this.#sequence.version}`];
    const prepare = [protocol, ['FLUSHALL'], ['CONFIG', 'RESETSTAT']];
    await Promise.all(both.map((client) => client.exchange(prepare)));
    const segments = this.#segments();
    for (const [index, segment] of segments.entries()) {
      this.#beganAtMs = Date.now();
      this.#isAnyDueSoon = false;
      const requests = segment.map((step) => step.map((token) => this.#resolve(token)));
      const found = await this.#exchange(both, requests);
      const dueAtMs = this.#beganAtMs + this.#soonMs;
      if (this.#isAnyDueSoon && Date.now() > dueAtMs - SOON_MARGIN_MS) return 'too slow';
      if (found !== undefined) return found;
      if (index < segments.length - 1) await this.#letExpire(both, requests);
    }
    return this.#countsAlike ? await compareCounters(both) : undefined;
  }

  /** The steps between waits. */
  #segments(): Array<Array<readonly Token[]>> {
    const segments: Array<Array<readonly Token[]>> = [[]];
    for (const step of this.#sequence.steps) {
      if (isWait(step)) segments.push([]);
      else if (step.length > 0) segments.at(-1)?.push(step);
    }
    return segments;
  }

  #resolve(token: Token): Uint8Array {
    if (typeof token === 'string') return Buffer.from(token, 'latin1');
    const far = FAR_MS + this.#tokens++ * FAR_STEP_MS;
    const isSoon = token.time.startsWith('soon');
    this.#isAnyDueSoon ||= isSoon;
    const delayMs = isSoon ? this.#soonMs : far;
    return Buffer.from(`${token.time.endsWith('-at') ? this.#beganAtMs + delayMs : delayMs}`);
  }

  async #exchange(
    [redis, ours]: readonly [WireClient, WireClient],
    requests: readonly Uint8Array[][],
  ): Promise<string | undefined> {
    const batches = this.#sequence.isPipelined ? [requests] : requests.map((each) => [each]);
    for (const batch of batches) {
      const [left, right] = await Promise.all([redis.exchange(batch), ours.exchange(batch)]);
      for (const [index, request] of batch.entries()) {
        const reply = left[index] ?? Buffer.from('(closed)');
        const verdict = compareReplies(request, reply, right[index] ?? Buffer.from('(closed)'));
        if (verdict.kind === 'states-part') return 'not comparable';
        if (verdict.kind === 'meant' || countsOtherwise(request, reply)) this.#countsAlike = false;
        if (verdict.kind === 'different') return `${verdict.words}\nto:    ${showRequest(request)}`;
      }
    }
    return undefined;
  }

  /** Waits until the short TTLs have passed, then triggers lazy expiry on both servers. */
  async #letExpire(both: readonly WireClient[], requests: readonly Uint8Array[][]): Promise<void> {
    if (this.#isAnyDueSoon) await sleep(this.#soonMs + 2);
    const meet = requests.flat().map((key) => ['EXISTS', key]);
    await Promise.all(both.map((client) => client.exchange(meet)));
  }
}

/** Compares the keyspace hit and miss counters. */
async function compareCounters(both: readonly WireClient[]): Promise<string | undefined> {
  const [left, right] = await Promise.all(both.map(readCounters));
  return left === right ? undefined : `redis: ${left}\nours:  ${right}`;
}

/**
 * Redis looks up `XREAD` keys twice, and counts each key whose type `SCAN` checks. 7.0 looks up
 * `BITCOUNT` and `BITPOS` keys before validation, unlike 7.2. An `SPOP` of all members is a hit.
 */
function countsOtherwise(request: readonly Uint8Array[], reply: Buffer): boolean {
  const [name, ...rest] = request.map((word) => Buffer.from(word).toString('latin1').toLowerCase());
  if (name === 'scan') return rest.includes('type');
  if (name === 'spop') return rest.length === 2;
  if (name.startsWith('xread')) return true;
  return ['bitcount', 'bitpos', 'xautoclaim'].includes(name) && reply[0] === 0x2d;
}

async function readCounters(client: WireClient): Promise<string> {
  const stats = String(await client.ask('INFO', 'stats'));
  return (stats.match(/keyspace_(hits|misses):\d+/g) ?? []).join(' ');
}

function isWait(step: Step): step is 'wait' {
  return step === 'wait';
}

function showRequest(request: readonly Uint8Array[]): string {
  return request.map((part) => JSON.stringify(Buffer.from(part).toString('latin1'))).join(' ');
}
