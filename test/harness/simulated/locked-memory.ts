/** A full node on which a suspended script keeps the largest tenant from eviction. */
import assert from 'node:assert/strict';
import { expect } from 'vitest';
import type { NodeOptions } from '../../../src/node/index.ts';
import { createTenants } from '../../../src/sim/worlds/cluster/tenants.ts';
import { evalOf, FIRST, spin, World } from './suspended-work.ts';

export const MIB = 1024 ** 2;
export const keysOf = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `{t}${at}`);
export const VALUE = 'x'.repeat(100_000);

export const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: {
    ...options.settings,
    memoryBytes: 64 * MIB,
    scriptMsMax: 60_000,
    scriptHardMsMax: 60_000,
  },
});

export function update({ cluster }: World, name: string, settings: object): void {
  assert(cluster.call('tenant.update', { name, ...settings })?.ok);
  cluster.run(300);
}

/** `slow` fills most of the primaries' half of the node, and begins a script that may remove it all. */
export function besideLargest(isRemoved: boolean, rounds = 1, clockReadUs?: number) {
  const world = new World(roomy, clockReadUs);
  const { cluster } = world;
  const third = { name: 'idle', number: 3, promised: 'default', settings: {} } as const;
  cluster.atLeader((peer) => createTenants(peer, [third]));
  cluster.run(300);
  const [owner, writer, idle] = [
    world.connect('slow'),
    world.connect('other'),
    cluster.connect(world.primary),
  ];
  world.ask(idle, ['AUTH', 'idle', 'any']);
  for (const [client, count] of [
    [owner, 220],
    [idle, 60],
    [writer, 5],
  ] as const)
    for (const key of keysOf(count)) world.ask(client, ['SET', key, VALUE]);
  const script = `redis.call('${isRemoved ? 'DEL' : 'EXISTS'}', unpack(KEYS)) ${spin(6000 / rounds)}`;
  world.begin(
    Array.from({ length: rounds }, () => ['EVAL', script, '220', ...keysOf(220)]),
    owner,
  );
  const expectUnharmed = (): void => {
    expect(world.ask(idle, ['EXISTS', ...keysOf(60)])).toBe('60');
    world.untilEnd();
    world.untilReplicated();
    world.expectReplicated();
  };
  return { world, owner, writer, expectUnharmed };
}

const LARGE = VALUE.repeat(40);
export const LARGE_WRITES = {
  MSET: [['MSET', ...keysOf(4).flatMap((key) => [`${key}new`, LARGE])]],
  MULTI: [['MULTI'], ...keysOf(4).map((key) => ['SET', `${key}new`, LARGE]), ['EXEC']],
  SETRANGE: [['SETRANGE', '{t}new', '16000000', 'x']],
  'SETRANGE in MULTI': [
    ['MULTI'],
    ['SET', FIRST, '1'],
    ['SETRANGE', '{t}new', '16000000', 'x'],
    ['EXEC'],
  ],
  'first write of a script': [evalOf("return redis.call('SETRANGE', '{t}new', 16000000, 'x')")],
};
