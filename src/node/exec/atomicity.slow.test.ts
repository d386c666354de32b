/**
 * The rule for long work, for each command of the table: small and large; alone, in a transaction and
 * in a script; with free memory, and with full memory under each policy. Meanwhile a second client of
 * its tenant reads its keys, and a client of another tenant reads keys of the same names.
 */
import { spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { evictionPolicySchema, type EvictionPolicyName } from '../../model/index.ts';
import { tenantOf } from '../cluster/test-support.ts';
import { startRedisServer } from '../../../test/harness/redis-server.ts';
import type { SimClient } from '../../../test/harness/simulated/client.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { WireClient } from '../../../test/harness/wire-client.ts';
import type { Words } from '../../../test/conformance/costs.ts';
import {
  describeKeys,
  describeReply,
  sizesRequest,
  type Ask,
  type Outcome,
} from '../../../test/conformance/outcomes.ts';
import { sample } from '../../../test/conformance/sample.ts';
import { TAG } from '../../../test/conformance/tag.ts';
import { outcomeOf, trialsOf, type Trial } from '../../../test/conformance/trials.ts';

const SIZES = { small: 8, large: 4800 };
const QUOTA_BYTES = 3 * 1024 ** 2;
const BALLAST = 'b'.repeat(8000);
const POLICIES = evictionPolicySchema.options;
const REFUSALS = ['-OOM', '-EXECABORT'];
const NO_KEY = /^none/;

const version = /v=(\d+)\.(\d+)/.exec(String(spawnSync('redis-server', ['--version']).stdout));
const hasRedis8 = Number(version?.[1]) * 100 + Number(version?.[2]) >= 808;
if (!hasRedis8)
  process.stderr.write('Redis 8.8 is not installed: results are not compared with it\n');

class TenantsWorld extends NodeWorld {
  readonly writer: SimClient;
  readonly reader: SimClient;
  readonly stranger: SimClient;
  isFull = false;
  #ballast = 0;

  /** @param tickUs at 0, nearly all requests run without a pause */
  constructor(tickUs: number, policy?: EvictionPolicyName) {
    super({ tickUs });
    const limits = policy === undefined ? {} : { policy, maxMemoryBytes: QUOTA_BYTES };
    this.pushTenants(2, [tenantOf('default', 0), tenantOf('shop', 1, limits)]);
    this.run(50);
    [this.writer, this.reader] = [0, 1].map(() => this.connect('node', ['AUTH', 'shop', 'any']));
    this.stranger = this.mainClient;
    this.run(50);
  }

  /** Returns the last reply. */
  exchange(client: SimClient, requests: readonly Words[], meanwhile = (): void => {}): string {
    const before = requests.slice(0, -1);
    for (const part of [before, requests.slice(-1)].filter(({ length }) => length > 0)) {
      client.replies.length = client.received.length = 0;
      client.send(...part);
      for (let ms = 0; client.replies.length < part.length; ms += 2) {
        expect(ms, 'a request is not answered').toBeLessThan(120_000);
        if (part !== before) meanwhile();
        this.run(2);
      }
    }
    return client.received.join('');
  }

  readonly ask: Ask = async (requests) => this.exchange(this.writer, requests);

  /** Adds ballast until a write evicts or is refused. */
  fill(): void {
    const domain = this.cacheNode.cluster?.tenants.numbered(1);
    const evicted = domain?.evicted;
    for (let reply = ''; domain?.evicted === evicted && !reply.startsWith('-OOM');) {
      const sets = [0, 1, 2, 3].map(() => ['SET', `b${this.#ballast++}`, BALLAST, 'EX', '99999']);
      reply = this.exchange(this.writer, sets);
    }
    this.isFull = true;
  }

  /** Runs the request, and returns what the two other clients have read meanwhile. */
  observe({ requests, keys }: Trial) {
    const { reader, stranger } = this;
    this.exchange(stranger, [['FLUSHALL'], ['MSET', ...keys.flatMap((key) => [key, 'own'])]]);
    this.exchange(stranger, [['MGET', ...keys]]);
    this.exchange(reader, [sizesRequest(keys)]);
    const [seen, foreign] = [new Set<string>(), new Set<string>()];
    const poll = (client: SimClient, replies: Set<string>, request: Words): void => {
      const reply = client.replies.pop();
      if (reply === undefined) return;
      replies.add(reply);
      client.send(request);
    };
    const reply = this.exchange(this.writer, requests, () => {
      poll(reader, seen, sizesRequest(keys));
      poll(stranger, foreign, ['MGET', ...keys]);
    });
    this.stepUntil(2, () => reader.replies.length > 0 && stranger.replies.length > 0);
    return {
      reply,
      seen: [...seen.add(reader.replies[0])],
      foreign: [...foreign.add(stranger.replies[0])],
    };
  }
}

/** @param mayEvict whether keys may be missing afterwards; they must not be partial */
async function faultsOf(world: TenantsWorld, trial: Trial, expected: Outcome, mayEvict: boolean) {
  const { each, keys } = trial;
  const before = await describeKeys(world.ask, each, keys);
  const { reply, seen, foreign } = world.observe(trial);
  const after = await describeKeys(world.ask, each, keys);
  const given = describeReply(each, reply);
  const isRefused = world.isFull && REFUSALS.includes(given);
  const wanted = isRefused ? before : expected.keys;
  const faults: string[] = [];
  if (!isRefused && given !== expected.reply) faults.push(`${given} is not ${expected.reply}`);
  const isRight = (line: string, at: number) =>
    line === wanted[at] || (mayEvict && NO_KEY.test(line));
  if (!after.every(isRight)) faults.push(`it leaves ${after.join()} and not ${wanted.join()}`);
  const shows = (sizes: string, lines: readonly string[]): boolean =>
    sizes
      .split(',')
      .every(
        (size, at) =>
          `${lines[at]} `.startsWith(`${size} `) ||
          lines[at] === size.split(' ')[0] ||
          (mayEvict && NO_KEY.test(size)),
      );
  const partial = seen.find((sizes) => !shows(sizes, before) && !shows(sizes, wanted));
  if (partial !== undefined) faults.push(`its tenant reads ${partial}`);
  if (foreign.join() !== keys.map(() => 'own').join())
    faults.push(`another tenant reads ${foreign.join()}`);
  return faults.map((fault) => `${trial.title}: ${fault}`);
}

describe.each(Object.entries(SIZES))('%s requests', (name, size) => {
  const every = name === 'small' ? 3 : 12;
  let trials: Trial[] | undefined;
  const some = (oneIn: number, salt: string) => sample((trials ??= trialsOf(size)), oneIn, salt);
  let reference: TenantsWorld | undefined;
  const expectedOf = (trial: Trial) => outcomeOf((reference ??= new TenantsWorld(0)).ask, trial);

  test('take effect at one moment', async () => {
    const world = new TenantsWorld(1000);
    const faults: string[] = [];
    for (const trial of some(every, name)) {
      await world.ask(trial.setUp);
      faults.push(...(await faultsOf(world, trial, await expectedOf(trial), false)));
    }
    expect(faults).toEqual([]);
  });

  test.each(POLICIES)('are applied whole or refused at full memory with %s', async (policy) => {
    const world = new TenantsWorld(1000, policy);
    const mayEvict = policy !== 'noeviction';
    const faults: string[] = [];
    for (const trial of some(every * POLICIES.length, `${name} ${policy}`)) {
      await world.ask(trial.setUp);
      const loaded = await world.ask([sizesRequest(trial.keys)]);
      world.fill();
      // A transaction keeps the keys that it loads.
      if ((await world.ask([sizesRequest(trial.keys)])) !== loaded) {
        const [, ...load] = trial.setUp;
        const keys = load.map(([command, key, other]) => (command === 'XGROUP' ? other : key));
        await world.ask([
          ['MULTI'],
          ['DEL', ...new Set(keys.filter((key) => String(key).startsWith(TAG))), TAG],
          ...load,
          ['EXEC'],
        ]);
      }
      expect(await world.ask([sizesRequest(trial.keys)]), trial.title).toBe(loaded);
      faults.push(...(await faultsOf(world, trial, await expectedOf(trial), mayEvict)));
    }
    expect(faults).toEqual([]);
  });

  test.skipIf(!hasRedis8)('give the results of Redis 8.8 @all', async () => {
    await using server = await startRedisServer();
    await using client = await WireClient.to(server.port);
    const ask: Ask = async (requests) => String((await client.exchange(requests)).at(-1));
    const faults: string[] = [];
    for (const trial of some(every, name).filter(
      ({ title }) => !/^(lease|delifeq|move)/.test(title),
    )) {
      const [ours, theirs] = [await expectedOf(trial), await outcomeOf(ask, trial)].map((it) =>
        JSON.stringify(it),
      );
      if (ours !== theirs) faults.push(`${trial.title}: ${ours} is not ${theirs}`);
    }
    expect(faults).toEqual([]);
  });
});
