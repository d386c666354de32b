/**
 * Clients of two namespaces send long and short requests at once, while their tenant's memory is
 * full. Each namespace's history must be serializable, and the checker must catch each mutant.
 */
import { expect, test, vi } from 'vitest';
import { EFFORT, runs } from '../../../../test/harness/effort.ts';
import {
  drawAroundFlushes,
  drawRequest,
  HistoryClients,
  times,
  type Draw,
} from '../../../../test/harness/simulated/history-clients.ts';
import { violationIn, type Entry } from '../../../../test/harness/simulated/namespace-history.ts';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';
import type { EvictionPolicyName } from '../../../model/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../../../node/cluster/test-support.ts';
import type { NodeRules } from '../../../node/config.ts';

const NAMESPACES = ['one', 'two'];
const CLIENTS_EACH = 3;
const ROUNDS = 12;
const QUOTA_BYTES = 2 * 1024 ** 2;

class HistoryWorld extends NodeWorld {
  suspended = 0;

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

  play(seed: number, draw: Draw): Entry[] {
    const clients = NAMESPACES.flatMap((namespace) =>
      times(CLIENTS_EACH, (at) => ({
        ...{ namespace, name: `${namespace} ${at}`, draw, left: ROUNDS },
        connection: this.connect('node', ['AUTH', `shop/${namespace}`, 'any']),
      })),
    );
    this.run(20);
    for (const { connection } of clients) expect(connection.replies.splice(0)).toEqual(['OK']);
    const recorder = new HistoryClients(this, seed);
    using suspensions = vi.spyOn(this.cacheNode.suspensions, 'add');
    recorder.play(clients);
    this.suspended = suspensions.mock.calls.length;
    return recorder.history;
  }
}

function violationOf(
  policy: EvictionPolicyName,
  seed: number,
  rules: Partial<NodeRules> = {},
  draw = drawRequest,
) {
  const world = new HistoryWorld(policy, rules);
  const history = world.play(seed, draw);
  expect(world.suspended, 'suspended requests').toBeGreaterThan(0);
  expect(history.length).toBeGreaterThan(ROUNDS);
  return violationIn(history, policy !== 'noeviction');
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

test.each<[string, EvictionPolicyName, Partial<NodeRules>, Draw?]>([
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
