/**
 * Clients of two namespaces send long and short requests at once, while their tenant's memory is
 * full. Each namespace's history must be serializable, and the checker must catch each mutant.
 */
import { expect, test } from 'vitest';
import { EFFORT, runs } from '../../../../test/harness/effort.ts';
import {
  violationIn,
  type Entry,
  type Part,
} from '../../../../test/harness/simulated/namespace-history.ts';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';
import type { EvictionPolicyName } from '../../../model/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../../../node/cluster/test-support.ts';
import type { NodeRules } from '../../../node/config.ts';
import { Stream, type Draws } from '../../kernel/keyed-random.ts';

const NAMESPACES = ['one', 'two'];
const CLIENTS_EACH = 3;
const ROUNDS = 12;
const QUOTA_BYTES = 2 * 1024 ** 2;
const VALUE = 'v'.repeat(1000);
const LISTS = ['left', 'right'];

/** Executes the commands in its arguments, each preceded by its number of words. */
const EXECUTE = `
local at, replies = 1, {}
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies`;

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));

interface Request {
  readonly way: 'alone' | 'transaction' | 'script';
  readonly parts: readonly Part[];
}

function drawRequest(draws: Draws): Request {
  const key = draws.pick(LISTS);
  const way = draws.pick(['transaction', 'script'] as const);
  const push = (count: number, to = key): Part => ({ kind: 'push', key: to, count });
  const pool = (kind: 'add' | 'trim', count: number): Part => ({ kind, key: 'pool', count });
  return draws.pick<Request>([
    { way, parts: times(100, () => push(2)) },
    { way, parts: [push(1), { kind: 'ballast', count: 200 }, push(1)] },
    { way: 'transaction', parts: times(40, () => push(40)) },
    { way, parts: LISTS.map((each) => push(1, each)) },
    { way, parts: LISTS.map((each) => ({ kind: 'length', key: each })) },
    { way: 'alone', parts: [{ kind: 'ballast', count: 1500 }] },
    { way: 'alone', parts: [pool('add', 5000)] },
    {
      way: 'transaction',
      parts: [
        { kind: 'cardinality', key: 'pool' },
        { kind: 'keys' },
        pool('trim', 600),
        { kind: 'keys' },
      ],
    },
    { way: 'alone', parts: [{ kind: 'flush' }] },
  ]);
}

/** Few of the requests above meet a flush that takes several slices. */
function drawAroundFlushes(draws: Draws): Request {
  return draws.pick<Request>([
    { way: 'alone', parts: [{ kind: 'ballast', count: 800 }] },
    { way: 'alone', parts: [{ kind: 'flush' }] },
    { way: 'transaction', parts: [{ kind: 'keys' }] },
    { way: 'transaction', parts: LISTS.map((key) => ({ kind: 'push', key, count: 1 })) },
    { way: 'transaction', parts: LISTS.map((key) => ({ kind: 'length', key })) },
  ]);
}

class HistoryWorld extends NodeWorld {
  readonly history: Entry[] = [];
  suspendedMs = 0;
  #names = 0;

  constructor(policy: EvictionPolicyName, rules: Partial<NodeRules>) {
    super({ tickUs: 300, rules });
    const tenants = [
      tenantOf('default', 0),
      tenantOf('shop', 1, { policy, maxMemoryBytes: QUOTA_BYTES }),
    ];
    const namespaces = NAMESPACES.map((name, at) => ({
      ...namespaceOf('shop', name, at + 1),
      slot: at,
    }));
    this.leader.push(
      'tenants',
      tenantsPush(2, tenants, [namespaceOf('default', 'default', 0), ...namespaces]),
    );
    this.run(50);
  }

  play(seed: number, draw: typeof drawRequest): void {
    const clients = NAMESPACES.flatMap((namespace) =>
      times(CLIENTS_EACH, (at) => ({
        ...{ namespace, name: `${namespace} ${at}`, left: ROUNDS },
        connection: this.connect('node', ['AUTH', `shop/${namespace}`, 'any']),
        sent: undefined as (Request & { count: number; at: number }) | undefined,
      })),
    );
    this.run(20);
    for (const { connection } of clients) expect(connection.replies.splice(0)).toEqual(['OK']);
    const draws = new Stream(seed, 'requests').sequence(0);
    for (let ms = 0; clients.some(({ left, sent }) => left > 0 || sent !== undefined); ms++) {
      expect(ms, 'a request is not answered').toBeLessThan(120_000);
      for (const client of clients) {
        const { sent, connection } = client;
        if (sent !== undefined && connection.replies.length === sent.count) {
          const reply = connection.replies.splice(0).at(-1) ?? '';
          client.sent = undefined;
          if (/^(EXECABORT|OOM) /.test(reply) && !/,(\d|OOM)/.test(reply)) continue;
          const returned = { at: ms, output: reply.split(',') };
          const { name, namespace: key } = client;
          this.history.push({ client: name, key, input: sent.parts, calledAt: sent.at, returned });
        } else if (sent === undefined && client.left > 0 && draws.chance([1, 4])) {
          const request = draw(draws);
          const words = this.#encode(request);
          connection.send(...words);
          client.sent = { ...request, count: words.length, at: ms };
          client.left--;
        }
      }
      this.run(1);
      if (this.cacheNode.suspensions.isUsed) this.suspendedMs++;
    }
  }

  #encode({ way, parts }: Request): string[][] {
    const commands = parts.map((part) => this.#wordsOf(part));
    if (way === 'alone') return commands;
    if (way === 'transaction') return [['MULTI'], ...commands, ['EXEC']];
    return [['EVAL', EXECUTE, '0', ...commands.flatMap((words) => [`${words.length}`, ...words])]];
  }

  #wordsOf(part: Part): string[] {
    const name = (): string => `name:${this.#names++}`;
    switch (part.kind) {
      case 'push':
        return ['RPUSH', part.key, ...times(part.count, () => VALUE)];
      case 'add':
        return ['ZADD', part.key, ...times(part.count, () => ['1', name()]).flat()];
      case 'trim':
        return ['ZREMRANGEBYRANK', part.key, '0', `${part.count - 1}`];
      case 'ballast':
        return ['MSET', ...times(part.count, () => [name(), VALUE]).flat()];
      case 'length':
        return ['LLEN', part.key];
      case 'cardinality':
        return ['ZCARD', part.key];
      case 'keys':
        return ['DBSIZE'];
      case 'flush':
        return ['FLUSHDB'];
    }
  }
}

function violationOf(
  policy: EvictionPolicyName,
  seed: number,
  rules: Partial<NodeRules> = {},
  draw = drawRequest,
) {
  const world = new HistoryWorld(policy, rules);
  world.play(seed, draw);
  expect(world.suspendedMs).toBeGreaterThan(0);
  expect(world.history.length).toBeGreaterThan(ROUNDS);
  return violationIn(world.history, policy !== 'noeviction');
}

test.each(['tinylfu', 'lru', 'lfu', 'allkeys-random', 'noeviction'] as const)(
  'histories are serializable at full memory with %s',
  (policy) => {
    for (let seed = 1; seed <= runs(5) * EFFORT; seed++) {
      expect(violationOf(policy, seed), `seed ${seed}`).toBeUndefined();
    }
  },
);

test('histories around long flushes are serializable', () => {
  for (let seed = 1; seed <= runs(5) * EFFORT; seed++) {
    expect(violationOf('noeviction', seed, {}, drawAroundFlushes), `seed ${seed}`).toBeUndefined();
  }
});

test.each<[string, EvictionPolicyName, Partial<NodeRules>, typeof drawRequest?]>([
  ['a transaction or script evicts its own keys', 'lfu', { pinsKeys: () => false }],
  ['a removal makes room for a copy', 'lru', { bytesToRemove: (bytes) => bytes }],
  ['admitted requests reserve no memory', 'noeviction', { reservesMemory: () => false }],
  [
    'FLUSHDB takes no lock',
    'noeviction',
    { locksNamespace: ({ fullName }) => fullName !== 'flushdb' },
    drawAroundFlushes,
  ],
])('the mutant is caught: %s', (_mistake, policy, rules, draw = drawRequest) => {
  const seeds = times(30, (at) => at + 1);
  expect(seeds.some((seed) => violationOf(policy, seed, rules, draw) !== undefined)).toBe(true);
});
