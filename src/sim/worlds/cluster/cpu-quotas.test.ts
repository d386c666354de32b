/** CPU quotas, priorities and tenant script timeouts, with full meta peers, nodes and proxies. */
import { expect, test } from 'vitest';
import type { OperationInput } from '../../../meta/admin/index.ts';
import { BACKGROUND_LIBRARY } from '../../../model/index.ts';
import type { SimClient } from '../../../../test/harness/simulated/client.ts';
import { AdminWorld } from '../../../../test/harness/simulated/meta.ts';
import { nodeOptions } from '../../../../test/harness/simulated/world.ts';

type Settings = Omit<OperationInput<'tenant.create'>, 'name'>;

const ENDLESS = ['EVAL', 'while true do end', '1', 'k'];
const WRITING = ['EVAL', "redis.call('incr', KEYS[1]) while true do end", '1', 'k'];
const SCRIPT_MS = 50;

class CpuWorld extends AdminWorld {
  constructor() {
    super({ options: { replicas: 0, initialNodes: 1 } });
    const options = nodeOptions('n1', {});
    this.add('n1', (runtime) => void this.runNode('n1', runtime, options, { hasScriptTime: true }));
    this.addMember('p1', 'proxy');
    this.until('shards are placed', () => this.leader.state.map.shards.length > 0);
    // Nodes that have just taken shards apply the whole quota.
    this.run(3500);
  }

  clients(name: string, settings: Settings, host = 'n1', length = 1): SimClient[] {
    const { secret } = this.call('tenant.create', { name, ...settings });
    this.run(500);
    const clients = Array.from({ length }, () => this.connect(host, ['AUTH', name, secret]));
    this.run(1000);
    for (const client of clients) client.replies.length = 0;
    return clients;
  }

  /** Each client repeats its request, without pipelining. */
  repeat(durationMs: number, ...loads: ReadonlyArray<readonly [SimClient[], string[]]>): void {
    const seen = new Map<SimClient, number>();
    for (let ms = 0; ms < durationMs; ms += 2) {
      for (const [clients, request] of loads) {
        for (const client of clients) {
          if (seen.get(client) === client.replies.length) continue;
          seen.set(client, client.replies.length);
          client.send(request);
        }
      }
      this.run(2);
    }
  }

  reply(client: SimClient, request: string[]): string | undefined {
    client.replies.length = 0;
    client.send(request);
    this.until('it is answered', () => client.replies.length > 0);
    return client.replies.pop();
  }
}

const count = (clients: readonly SimClient[], pattern: RegExp): number =>
  clients.flatMap(({ replies }) => replies).filter((reply) => pattern.test(reply)).length;
const scriptMs = (clients: readonly SimClient[]): number =>
  count(clients, /took longer/) * SCRIPT_MS;

test.each([
  ['n1', 1],
  ['n1', 4],
  ['p1', 4],
])('a tenant gets its CPU quota and no more, at %s with %i connections', (host, length) => {
  const world = new CpuWorld();
  const clients = world.clients(
    'batch',
    { maxCpu: 0.05, scriptTimeoutMs: SCRIPT_MS },
    host,
    length,
  );
  world.repeat(10_000, [clients, ENDLESS]);
  expect(scriptMs(clients)).toBeGreaterThanOrEqual(350);
  expect(scriptMs(clients)).toBeLessThanOrEqual(650);
});

test.each(['n1', 'p1'])('a transfer at %s gets only the CPU quota that is left', (host) => {
  const world = new CpuWorld();
  const limits = { maxCpu: 0.1, scriptTimeoutMs: SCRIPT_MS };
  const [application, transfer] = world.clients('shop', limits, host, 2);
  world.reply(transfer, ['CLIENT', 'SETINFO', 'LIB-NAME', BACKGROUND_LIBRARY]);
  world.repeat(5000, [[transfer], ENDLESS]);
  expect(scriptMs([transfer])).toBeGreaterThanOrEqual(350);
  expect(scriptMs([transfer])).toBeLessThanOrEqual(550);
  transfer.replies.length = 0;
  world.repeat(5000, [[application, transfer], ENDLESS]);
  expect(scriptMs([application])).toBeGreaterThanOrEqual(350);
  expect(scriptMs([transfer])).toBeLessThanOrEqual(SCRIPT_MS);
});

test('a tenant with a large CPU debt is rejected until it is repaid, and others are not', () => {
  const world = new CpuWorld();
  const [client] = world.clients('batch', { maxCpu: 0.02, scriptTimeoutMs: 100 });
  const [other] = world.clients('shop', { maxCpu: 0.02 });
  expect(world.reply(client, ENDLESS)).toMatch(/100 ms \(script-timeout\)/);
  expect(world.reply(client, ['SET', 'k', 'v'])).toMatch(/^QUOTA cpu retry-after-ms=\d+$/);
  expect(world.reply(other, ['SET', 'k', 'v'])).toBe('OK');
  const refused = () => world.call('tenant.show', { name: 'batch' }).usage.refused;
  world.run(8000);
  expect(refused()).toMatchObject({ cpu: 1 });
  expect(world.reply(client, ['SET', 'k', 'v'])).toBe('OK');
});

test.each(['n1', 'p1'])('low-priority scripts at %s yield 90% of CPU to high priority', (host) => {
  const world = new CpuWorld();
  const low = world.clients('batch', { priority: 'low', scriptTimeoutMs: SCRIPT_MS }, host);
  const high = world.clients('shop', { priority: 'high' }, host, 2);
  world.repeat(6000, [low, ENDLESS], [high, ['GET', 'k']]);
  // Such clients keep a node about a third busy, and 10% of that is 200 ms.
  expect(scriptMs(low)).toBeGreaterThanOrEqual(100);
  expect(scriptMs(low)).toBeLessThan(200);
  expect(count(high, /OVERLOADED/)).toBe(0);

  // Without contention it can use the whole node.
  world.run(2500);
  low[0].replies.length = 0;
  world.repeat(500, [low, ENDLESS]);
  expect(scriptMs(low)).toBeGreaterThanOrEqual(350);
});

test.each([
  ['', ENDLESS],
  [', also after a write @all', WRITING],
])('a script waits between slices only while a higher priority is busy%s', (_, script) => {
  const world = new CpuWorld();
  const limits = { scriptTimeoutMs: 60, scriptHardTimeoutMs: 60 };
  const [low] = world.clients('batch', { priority: 'low', ...limits });
  const high = world.clients('shop', { priority: 'high' });
  low.send(script);
  world.repeat(1000, [high, ['GET', 'k']]);
  expect(low.replies).toEqual([]);
  world.run(1200);
  expect(count([low], /took longer/)).toBe(1);

  // Once its debt is repaid, an occasional request does not slow it down.
  world.run(1000);
  low.send(script);
  world.run(30);
  high[0].send(['GET', 'k']);
  world.run(100);
  expect(count([low], /took longer/)).toBe(2);
});

test('script timeouts apply to their tenant alone, until they are removed', () => {
  const world = new CpuWorld();
  const [both] = world.clients('both', { scriptTimeoutMs: 10, scriptHardTimeoutMs: 30 });
  const [hard] = world.clients('hard', { scriptHardTimeoutMs: 20 });
  expect(world.reply(both, ENDLESS)).toContain(' 10 ms (script-timeout)');
  expect(world.reply(both, WRITING)).toContain(' 30 ms (script-hard-timeout)');
  expect(world.reply(hard, ENDLESS)).toContain(' 20 ms (script-hard-timeout)');
  expect(world.reply(hard, WRITING)).toContain(' 20 ms (script-hard-timeout)');
  world.call('tenant.update', { name: 'both', scriptTimeoutMs: null });
  world.run(500);
  expect(world.reply(both, ENDLESS)).toContain(' 30 ms (script-hard-timeout)');
});

test('the error of a stopped script says whether writes remain', () => {
  const world = new CpuWorld();
  const [client] = world.clients('shop', { scriptTimeoutMs: 10, scriptHardTimeoutMs: 30 });
  expect(world.reply(client, WRITING)).toContain('was stopped; the writes so far remain');
  expect(world.reply(client, ENDLESS)).not.toContain('remain');
});

test('a hard timeout below the script timeout gets a warning', () => {
  const world = new AdminWorld();
  const warning: unknown = expect.stringContaining('has no effect below script-timeout');
  const warned = { warnings: expect.arrayContaining([warning]) };
  const limits = { name: 'shop', scriptTimeoutMs: 30, scriptHardTimeoutMs: 10 };
  expect(world.call('tenant.create', limits)).toMatchObject(warned);
  const update = (scriptTimeoutMs: number) =>
    world.call('tenant.update', { name: 'shop', scriptTimeoutMs });
  expect(update(10)).not.toMatchObject(warned);
  expect(update(11)).toMatchObject(warned);
});

test('the limits are refused until the upgrade is finalized', () => {
  const world = new AdminWorld({ options: { featureVersion: 2 } });
  for (const limits of [{ maxCpu: 1 }, { scriptTimeoutMs: 1 }, { scriptHardTimeoutMs: 1 }]) {
    expect(world.codeOf('tenant.create', { name: 'a', ...limits })).toBe('ERR_CACHECTL_CONFLICT');
    const update = { name: 'default', ...limits };
    expect(world.codeOf('tenant.update', update)).toBe('ERR_CACHECTL_CONFLICT');
  }
  expect(world.codeOf('tenant.update', { name: 'default', maxCpu: null })).toBe('ok');
});
