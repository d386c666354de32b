/**
 * Background work yields to clients while the node is overloaded.
 *
 * Here every clock read takes time, and two tenants send more than the node can handle.
 */
import { expect, test } from 'vitest';
import { tenantOf } from './cluster/test-support.ts';
import { NodeWorld } from '../../test/harness/simulated/node.ts';

const KEYS = 40_000;
const VALUE = Buffer.alloc(100, 'v');
const TICK_US = 25;
const PRESSED_MS = 300;
const HOUR_MS = 3_600_000;
const TENANTS = ['default', 'shop'];

/** A node with keys, and two clients that overload it. */
function overloaded(ttlMs: number): NodeWorld {
  const world = new NodeWorld({ isReplicated: true, tickUs: TICK_US });
  const tenants = TENANTS.map((name, number) => tenantOf(name, number));
  world.pushTenants(2, tenants);
  // From now on all commands are timed.
  world.request('CONFIG', 'SET', 'latency-monitor-threshold', '1000');
  world.run(50);
  const { engine, defaultDomain, nowMs } = world.cacheNode;
  for (let number = 0; number < KEYS; number++) {
    const key = Buffer.from(`key:${number}`);
    engine.set(defaultDomain, key, 0, key.length, VALUE, 0, VALUE.length, nowMs + ttlMs);
  }
  flood(world);
  return world;
}

function flood(world: NodeWorld): void {
  const clients = TENANTS.map((name) => world.connect('node', ['AUTH', name, 'any']));
  world.run(50);
  const requests = Array.from({ length: 20_000 }, () => ['GET', 'none']);
  for (const client of clients) client.send(...requests);
  world.run(50);
}

/** How many requests are served in `PRESSED_MS`. */
function answeredBy(world: NodeWorld): number {
  const { stats } = world.cacheNode;
  const before = stats.commands;
  world.run(PRESSED_MS);
  return stats.commands - before;
}

const undisturbed = answeredBy(overloaded(HOUR_MS));

test('active expiry yields to clients', () => {
  const world = overloaded(110);
  const { defaultDomain } = world.cacheNode;
  expect(answeredBy(world)).toBeGreaterThan(0.9 * undisturbed);
  expect(defaultDomain.items).toBeGreaterThan(KEYS / 10);
  world.run(5000);
  expect(defaultDomain.items).toBe(0);
});

test('a full sync yields to clients', () => {
  const world = overloaded(HOUR_MS);
  world.follow([0], 0);
  world.stepUntil(1, () => world.sent('COPY').length > 0);
  const [[, , , copy]] = world.sent('COPY', 0);
  world.say('READY', 0, copy, 1);
  expect(answeredBy(world)).toBeGreaterThan(0.95 * undisturbed);
  expect(world.steps.length).toBeLessThan(PRESSED_MS / 30);
  world.run(5000);
  expect(world.sent('COPIED')).toHaveLength(1);
});

test('a full sync of a large collection still advances', () => {
  const world = overloaded(110);
  world.run(5000);
  for (let from = 0; from < 20_000; from += 1000)
    world.request('SADD', 'set', ...Array.from({ length: 1000 }, (_, at) => `member:${from + at}`));
  world.run(2000);
  flood(world);
  world.follow([0], 0);
  world.stepUntil(1, () => world.sent('COPY').length > 0);
  const [[, , , copy]] = world.sent('COPY', 0);
  world.say('READY', 0, copy, 1);
  world.run(PRESSED_MS);
  expect(world.cacheNode.turn.isOverloaded).toBe(true);
  expect(world.sent('COPIED')).toHaveLength(1);
});

test("multi-turn commands take a fair share of their own tenant's time", () => {
  const world = overloaded(HOUR_MS);
  const { cluster, table } = world.cacheNode;
  const busyUs = (): number[] =>
    ['default', 'shop'].map((name) => cluster?.tenants.named(name)?.busyUs ?? NaN);
  const searches = Array.from({ length: 50 }, () => ['KEYS', 'nothing']);
  const replies = world.connect('node', ...searches).received;
  const before = busyUs();
  world.run(PRESSED_MS);
  const [ownUs, otherUs] = busyUs().map((us, at) => us - before[at]);
  expect(otherUs).toBeGreaterThan(0.95 * ownUs);
  // A step takes one clock read here, and there is more than one in every 2 ms.
  expect(table.byName('keys')?.times.ofAll(0).totalUs).toBeGreaterThan((PRESSED_MS / 2) * TICK_US);
  world.run(5000);
  expect(replies.join('')).toBe('*0\r\n'.repeat(searches.length));
});

test('a multi-turn command does not yield on a shared proxy connection', () => {
  const world = overloaded(HOUR_MS);
  const [{ bootId }] = world.leader.nodes();
  const greeting = ['CARRY', bootId, '0', '2', 'proxy'];
  const replies = world.connect('node', greeting, ['KEYS', 'nothing'], ['GET', 'none']).received;
  let waitedMs = 0;
  for (; !replies.join('').endsWith('$-1\r\n'); waitedMs++) world.run(1);
  // The reply to a proxy's handshake is its connection id.
  expect(replies.join('')).toMatch(/^:\d+\r\n\*0\r\n\$-1\r\n$/);
  expect(waitedMs).toBeLessThan(50);
});
