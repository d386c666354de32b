import { strictEqual } from 'node:assert/strict';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { slotOfKey } from '../../model/index.ts';
import type { CacheOptions } from '../options.ts';
import {
  Caller,
  allSlotsAt,
  answering,
  countTimers,
  scripted,
  slotsAt,
  withCopies,
} from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';
import type { Program } from '../../sim/index.ts';

const CLUSTER_DOWN = '-CLUSTERDOWN The cluster is down\r\n';
const OLD_MAP = slotsAt([0, 0, 7400], [1, 16_383, 7404]);

interface Setup extends Partial<CacheOptions> {
  /** Default: a standalone node. */
  readonly program?: Program;
  readonly seed?: number;
  readonly afterMs?: number;
}

/** A caller that has had `afterMs` to connect. */
function open({ program, seed, afterMs = 50, ...options }: Setup) {
  const world = new SdkWorld({ seed, ...(program && { program }) });
  const caller = new Caller(world, options);
  world.run(afterMs);
  return { world, caller };
}

/** The key `down` fails, and the primary redirects all others. `asked` logs the map requests. */
function failingPrimary() {
  const asked: number[] = [];
  const { program } = scripted(
    ([name, key], port) => {
      if (name === 'CLUSTER') asked.push(port);
      if (name === 'CLUSTER') return allSlotsAt(7400);
      if (key === 'down') return CLUSTER_DOWN;
      return port === 7400 ? '-MOVED 1 node:7401\r\n' : '+OK\r\n';
    },
    { ports: [7400, 7401] },
  );
  return { program, asked };
}

describe('a router, in simulation', () => {
  test('says which seed could not be reached', () => {
    const { world, caller } = open({ seeds: ['node:7401'], afterMs: 10 });
    expect(caller.opened).toMatchObject({
      code: 'ERR_CACHECTL_CONNECT',
      message: 'node:7401: cannot connect: ECONNREFUSED',
      cause: { code: 'ECONNREFUSED' },
    });
    const several = new Caller(world, { seeds: ['node:7401', 'nowhere:1'] });
    world.run(10);
    expect(several.opened).toMatchObject({ code: 'ERR_CACHECTL_CONNECT' });
    expect(String(several.opened)).toMatch(/node:7401: cannot connect: ECONNREFUSED/);
    expect(String(several.opened)).toMatch(/nowhere:1: cannot connect: \w+/);
    const silent = new SdkWorld();
    silent.simulation.network.cut(silent.simulation.network.link(silent.client, silent.node));
    const waiting = new Caller(silent, { connectTimeout: '300ms' });
    silent.run(301);
    expect(waiting.opened).toMatchObject({ message: 'node:7400: no connection within 300 ms' });
  });

  test('fails with the auth error code if a seed rejects the login', () => {
    const { program } = scripted(() => '-NOAUTH Authentication required.\r\n');
    const { caller } = open({ program, seeds: ['node:7401', 'node:7400'], afterMs: 10 });
    expect(caller.opened).toMatchObject({
      code: 'ERR_CACHECTL_AUTH',
      message:
        'node:7401: cannot connect: ECONNREFUSED; node:7400: NOAUTH Authentication required.',
    });
  });

  test('opens if any seed is reachable', () => {
    const { caller } = open({ seeds: ['node:7401', 'node:7400', 'nowhere:1'], afterMs: 10 });
    expect(caller.opened).toBe('open');
  });

  test.each([
    ['an empty map', '*0\r\n'],
    ['that the cluster is down', '-CLUSTERDOWN The cluster has no map yet\r\n'],
  ])('tries the next seed on %s, and retries until the timeout', (_, answer) => {
    let hasMap = true;
    const { program } = scripted(
      ([name], port) => {
        if (name !== 'CLUSTER') return `:${port}\r\n`;
        return port === 7400 || !hasMap ? answer : allSlotsAt(7401);
      },
      { ports: [7400, 7401] },
    );
    const seeds = ['node:7400', 'node:7401'];
    const { world, caller } = open({ program, seeds, afterMs: 20 });
    expect(caller.opened).toBe('open');
    hasMap = false;
    const early = new Caller(world, { seeds });
    const tooEarly = new Caller(world, { seeds, connectTimeout: '300ms' });
    world.run(300);
    expect(early.opened).toBeUndefined();
    expect(tooEarly.opened).toMatchObject({ code: 'ERR_CACHECTL_SERVER' });
    world.run(1_500);
    expect(early.opened).toBeUndefined();
    hasMap = true;
    world.run(200);
    expect(early.opened).toBe('open');
    // A refresh that gets such a reply keeps the current map.
    hasMap = false;
    expect(early.resultAfter(2_000, ['GET', 'k'])).toBe(7401);
  });

  test('quickly finds the new nodes when all known nodes disappear at once', () => {
    const old = Array.from({ length: 30 }, (_one, index) => 7500 + index);
    const slots = slotsAt(
      ...old.map((port, at) => [at * 500, at === 29 ? 16_383 : at * 500 + 499, port] as const),
    );
    let isOld = true;
    const { program } = scripted(
      ([name], port) => {
        if (!isOld && port >= 7500) return '';
        if (name !== 'CLUSTER') return `:${port}\r\n`;
        return isOld ? slots : allSlotsAt(7400);
      },
      { ports: [7400, ...old] },
    );
    const { world, caller } = open({ program, afterMs: 1_500 });
    isOld = false;
    for (let at = 0; at < 200; at++) caller.call(['GET', `k${at}`]);
    world.run(1_000);
    expect(caller.resultAfter(5, ['GET', 'k'])).toBe(7400);
  });

  test('leaves no timer behind when it is closed', () => {
    // A redirect schedules a map refresh.
    const { program } = scripted(answering('-MOVED 1 node:7400\r\n'));
    const world = new SdkWorld({ program });
    const { runtime, running } = countTimers(world.runtime);
    const caller = new Caller(world, {}, runtime);
    world.run(50);
    caller.call(['GET', 'k']);
    world.run(20);
    expect(running()).toBeGreaterThan(0);
    caller.router.close(() => {});
    world.run(1);
    expect(running()).toBe(0);
  });

  test('stops following a redirect loop', () => {
    const { seen, program } = scripted(answering('-MOVED 1 node:7400\r\n'));
    const { world, caller } = open({ program });
    const call = caller.call(['GET', 'k']);
    const before = seen.requests;
    world.run(50);
    expect(call.result).toMatchObject({
      code: 'ERR_CACHECTL_SERVER',
      message: 'node:7400: MOVED 1 node:7400',
    });
    expect(caller.router.redirections).toBe(5);
    expect(seen.requests - before).toBeLessThanOrEqual(7);
  });

  test('reads the map once a second at most, however many calls are redirected', () => {
    let maps = 0;
    const { program } = scripted(([name]) => {
      if (name !== 'CLUSTER') return '-MOVED 1 node:7400\r\n';
      maps++;
      return allSlotsAt(7400);
    });
    const { world, caller } = open({ program });
    for (let round = 0; round < 100; round++) {
      for (let call = 0; call < 10; call++) caller.call(['GET', `k${call}`]);
      world.run(50);
    }
    expect(maps).toBeGreaterThan(3);
    expect(maps).toBeLessThanOrEqual(7);
  });

  test.each(['-ERR This instance has cluster support disabled', "-ERR unknown command 'CLUSTER'"])(
    'treats a server as standalone if it replies: %s',
    (message) => {
      const { program } = scripted(([name]) => (name === 'CLUSTER' ? `${message}\r\n` : ':7\r\n'));
      const { caller } = open({ program });
      expect(caller.resultAfter(50, ['GET', 'k'])).toBe(7);
    },
  );

  test('rejects a malformed slot map', () => {
    const { program, seen } = scripted(() => '*1\r\n*3\r\n:0\r\n:99999\r\n*0\r\n');
    const { caller } = open({ program });
    expect(caller.opened).toMatchObject({
      code: 'ERR_CACHECTL_SERVER',
      message: 'node:7400 did not return a slot map',
    });
    expect(seen.open.get(7400)?.size).toBe(0);
    let isClosed = false;
    caller.router.close(() => (isClosed = true));
    expect(isClosed).toBe(true);
  });

  test('follows MOVED even while the map is still stale', () => {
    const { seen, program } = scripted(
      ([name], port) => {
        if (name === 'CLUSTER') return allSlotsAt(7400);
        return port === 7400
          ? `-MOVED ${slotOfKey(Buffer.from('k0'), 0, 2)} node:7401\r\n`
          : ':7401\r\n';
      },
      { ports: [7400, 7401] },
    );
    const { caller } = open({ program, afterMs: 1_500 });
    // The first redirect triggers a map refresh, which restores the old owner. The second comes too
    // soon to trigger another.
    const calls = [1, 2, 3, 4].map(() => caller.resultAfter(5, ['GET', 'k0']));
    expect(calls).toEqual([7401, 7401, 7401, 7401]);
    expect(caller.router.redirections).toBe(2);
    expect(caller.told).toEqual(['map', 'map', 'map', 'map']);
    expect(seen.open.get(7401)?.size).toBe(1);
  });

  test('learns the successor of a lost node from the other nodes', () => {
    let owner = 7401;
    const { seen, program } = scripted(
      ([name], port) => (name === 'CLUSTER' ? allSlotsAt(owner) : `:${port}\r\n`),
      { ports: [7400, 7401] },
    );
    const { world, caller } = open({ program, afterMs: 1_500 });
    expect(caller.resultAfter(5, ['GET', 'k'])).toBe(7401);
    owner = 7400;
    for (const connection of seen.open.get(7401) ?? []) connection.destroy();
    world.run(1_500);
    expect(caller.resultAfter(5, ['GET', 'k'])).toBe(7400);
    expect(caller.router.redirections).toBe(0);
    expect(caller.told).toEqual(['map', 'lost node:7401', 'map']);
    expect(caller.router.status()).toEqual([{ node: 'node:7400', state: 'connected' }]);
  });

  test.each([800, 1_100, 1_400, 1_700, 2_000, 2_300])(
    'finds a successor that appears after %i ms, despite backing off from the dead node',
    (failoverMs) => {
      let owner = 7401;
      const { program } = scripted(
        ([name], port) =>
          name === 'CLUSTER' ? slotsAt([0, 0, 7400], [1, 16_383, owner]) : `:${port}\r\n`,
        { ports: [7400] },
      );
      const world = new SdkWorld({ program });
      const caller = new Caller(world);
      for (let ms = 0; ms < failoverMs + 300; ms += 50) {
        if (ms === failoverMs) owner = 7400;
        caller.call(['GET', 'k']);
        world.run(50);
      }
      expect(caller.resultAfter(5, ['GET', 'k'])).toBe(7400);
    },
  );

  test('stops waiting for a silent node that has been replaced', () => {
    let owner = 7401;
    const { program } = scripted(
      ([name], port) => (port === 7401 ? '' : name === 'CLUSTER' ? allSlotsAt(owner) : ':1\r\n'),
      { ports: [7400, 7401] },
    );
    const { world, caller } = open({ program });
    const patient = caller.call(['GET', 'k'], 60_000);
    caller.call(['GET', 'k']);
    world.run(5000);
    expect(patient.result).toBeUndefined();
    owner = 7400;
    world.run(1000);
    expect(patient.result).toMatchObject({ code: 'ERR_CACHECTL_CONNECT' });
  });

  test.each([
    ['says that it serves nothing now', CLUSTER_DOWN],
    ['does not answer', ''],
  ])('learns from other nodes the successor of a node that %s', (_, message) => {
    let isCutOff = false;
    const { program } = scripted(
      ([name], port) => {
        if (name === 'CLUSTER') return allSlotsAt(port === 7400 || !isCutOff ? 7400 : 7401);
        return port === 7400 && isCutOff ? message : `:${port}\r\n`;
      },
      { ports: [7400, 7401] },
    );
    for (let seed = 1; seed <= 10; seed++) {
      isCutOff = false;
      const { caller } = open({ program, seed, seeds: ['node:7400', 'node:7401'], afterMs: 1_500 });
      isCutOff = true;
      expect(caller.resultAfter(600, ['GET', 'k'])).toBeInstanceOf(Error);
      expect(caller.resultAfter(5, ['GET', 'k'])).toBe(7401);
    }
  });

  test('refreshes the map soon after an error, and coalesces refreshes', () => {
    const { program, asked } = failingPrimary();
    const { world, caller } = open({ program });
    caller.call(['GET', 'down']);
    world.run(10);
    expect(asked).toHaveLength(2);
    // The second map equals the first, so there is no event.
    expect(caller.told).toEqual(['map']);
    for (const key of ['moved', 'down', 'moved']) {
      caller.call(['GET', key]);
      world.run(10);
    }
    expect(asked).toHaveLength(2);
    world.run(250);
    expect(asked).toHaveLength(3);
    world.run(2_000);
    expect(asked).toHaveLength(3);
  });

  test('deprioritizes a failing node for map refreshes, for a few seconds', () => {
    const { program, asked } = failingPrimary();
    const { world, caller } = open({ program, seeds: ['node:7400', 'node:7401'] });
    const askedAfter = (key: string, times: number) => {
      asked.length = 0;
      for (let call = 0; call < times; call++) {
        caller.call(['GET', key]);
        world.run(1_200);
      }
      return new Set(asked);
    };
    expect(askedAfter('down', 10)).toEqual(new Set([7401]));
    expect(askedAfter('moved', 3)).toEqual(new Set([7401]));
    expect(askedAfter('moved', 20)).toEqual(new Set([7400, 7401]));
  });

  test.each([
    ['tells an old map late', 100, OLD_MAP],
    ['refuses to tell it late', 100, CLUSTER_DOWN],
    ['refuses to tell it', 0, CLUSTER_DOWN],
  ])('asks other nodes for the map if one %s, and stops once it has it', (_, takesMs, message) => {
    const ports = [7400, 7401, 7402, 7403, 7404];
    let asked = 0;
    let hasMoved = false;
    const { program } = scripted(
      ([name], port) => {
        if (name !== 'CLUSTER') return port === 7404 ? '-MOVED 1 node:7401\r\n' : '+OK\r\n';
        asked++;
        if (!hasMoved) return OLD_MAP;
        return port === 7400 ? message : allSlotsAt(7401);
      },
      { ports, delayMs: (port) => (hasMoved && port === 7400 ? takesMs : 0) },
    );
    for (let seed = 1; seed <= 20; seed++) {
      hasMoved = false;
      const { world, caller } = open({ program, seed, seeds: ports.map((port) => `node:${port}`) });
      hasMoved = true;
      caller.call(['GET', 'k']);
      world.run(takesMs === 0 ? 20 : 80);
      expect(caller.router.ownerOf('another')).toBe('node:7401');
      const before = asked;
      world.run(300);
      expect(caller.router.ownerOf('another')).toBe('node:7401');
      expect(asked).toBe(before);
    }
  });

  test('eventually finds the owner after any faults, and closes cleanly under any fault', () => {
    const ports = [7400, 7401, 7402];
    const behaviour = fc.constantFrom('tells', 'refuses', 'is silent', 'is late', 'breaks');
    const behaviours = fc.tuple(behaviour, behaviour, behaviour);
    fc.assert(
      fc.property(
        fc.array(behaviours, { maxLength: 4 }),
        behaviours,
        fc.nat(),
        (before, last, seed) => {
          let now = ['tells', 'tells', 'tells'];
          let owner = 7400;
          let maps = 0;
          const { program, seen } = scripted(
            ([name], port) => {
              const does = now[port - 7400];
              if (name === 'CLUSTER') maps++;
              if (does === 'breaks') for (const one of seen.open.get(port) ?? []) one.destroy();
              if (does === 'breaks' || does === 'is silent') return '';
              if (does === 'refuses') return CLUSTER_DOWN;
              if (name === 'CLUSTER') return allSlotsAt(owner);
              return port === owner ? `:${port}\r\n` : `-MOVED 1 node:${owner}\r\n`;
            },
            { ports, delayMs: (port) => (now[port - 7400] === 'is late' ? 120 : 0) },
          );
          const world = new SdkWorld({ program, seed });
          const { runtime, running } = countTimers(world.runtime);
          const caller = new Caller(world, { seeds: ports.map((port) => `node:${port}`) }, runtime);
          world.run(50);
          for (const [at, all] of before.entries()) {
            now = all;
            owner = ports[at % 3];
            for (let call = 0; call < 10; call++) {
              caller.call(['GET', 'k']);
              world.run(50);
            }
          }
          now = ['tells', 'tells', 'tells'];
          owner = 7402;
          world.run(5_000);
          caller.call(['GET', 'k']);
          world.run(2_500);
          strictEqual(caller.resultAfter(50, ['GET', 'k']), 7402);
          strictEqual(caller.router.ownerOf('another'), 'node:7402');
          maps = 0;
          world.run(3_000);
          strictEqual(maps, 0);
          now = last;
          owner = 7400;
          caller.call(['GET', 'k']);
          world.run(20);
          let isClosed = false;
          caller.router.close(() => (isClosed = true));
          world.run(232);
          strictEqual(isClosed, true);
          strictEqual(running(), 0);
          for (const port of ports) strictEqual(seen.open.get(port)?.size, 0);
        },
      ),
      { numRuns: 30 * EFFORT },
    );
  });

  test('closes connections to nodes that no longer serve any slot', () => {
    let owner = 7400;
    const { seen, program } = scripted(
      ([name], port) => {
        if (name === 'CLUSTER') return allSlotsAt(owner);
        return port === owner ? `:${port}\r\n` : `-MOVED 1 node:${owner}\r\n`;
      },
      { ports: [7400, 7401] },
    );
    const { caller } = open({ program, afterMs: 1_500 });
    expect(seen.open.get(7400)?.size).toBe(1);
    owner = 7401;
    expect(caller.resultAfter(1_500, ['GET', 'k'])).toBe(7401);
    expect([seen.open.get(7400)?.size, seen.open.get(7401)?.size]).toEqual([0, 1]);
    expect(caller.router.status()).toEqual([{ node: 'node:7401', state: 'connected' }]);
  });

  test('reads from replicas in its own zone once they exist, until it is closed', () => {
    let hasCopies = false;
    const { program } = scripted(
      ([name, key], port) => {
        if (name === 'CLUSTER') return hasCopies ? withCopies(7401, 7402) : allSlotsAt(7400);
        return key === 'bad' ? '-ERR no\r\n' : `:${port}\r\n`;
      },
      { ports: [7400, 7401, 7402], delayMs: () => 2 },
    );
    const world = new SdkWorld({ program });
    const { router } = new Caller(world, { zone: 'z7402' });
    world.run(50);
    const results: unknown[] = [];
    const settle = (result: unknown) => results.push(result);
    const ask = (key: string) =>
      router.callReplica('replica', key, ['GET', key], 250, settle, settle);
    hasCopies = true;
    expect(ask('k')).toBe(false);
    world.run(50);
    expect([ask('k'), ask('k'), ask('k'), ask('bad')]).toEqual([true, true, true, true]);
    world.run(50);
    expect(results).toEqual([
      7402,
      7402,
      7402,
      expect.objectContaining({ message: 'node:7402: ERR no' }),
    ]);
    router.close(() => {});
    expect(ask('k')).toBe(false);
  });

  test.each<[Partial<CacheOptions>, string[], string[]]>([
    [{}, [], ['READONLY']],
    [{ tenant: 't', secret: 's' }, ['AUTH t s'], ['AUTH t s', 'READONLY']],
    [{ near: { maxBytes: '1mb' } }, ['HELLO 3', 'CLIENT TRACKING ON'], ['READONLY']],
    [{ hotLag: '1s' }, ['HELLO 3', 'HOTKEYS FOLLOW'], ['READONLY']],
  ])('with %j, sends only the necessary handshake commands', (options, toPrimary, toCopy) => {
    const notified = new Map<number, string[]>([7400, 7401].map((port) => [port, []]));
    const { program } = scripted(
      (args, port) => {
        if (args[0] === 'CLUSTER') return withCopies(7401);
        notified.get(port)?.push(args.join(' '));
        return args[0] === 'GET' && port === 7400 ? '-MOVED 1 node:7401\r\n' : '+OK\r\n';
      },
      { ports: [7400, 7401] },
    );
    const { world, caller } = open({ program, ...options });
    const ignore = () => {};
    caller.router.callReplica('replica', 'k', ['GET', 'k'], 250, ignore, ignore);
    world.run(50);
    expect([...notified.values()]).toEqual([toPrimary, [...toCopy, 'GET k']]);
    // The replica is promoted, and gets the primary handshake on a separate connection.
    caller.call(['GET', 'k']);
    world.run(50);
    const toHeir = notified.get(7401)?.slice(toCopy.length + 1);
    expect(new Set(toHeir)).toEqual(new Set([...toPrimary, 'GET k']));
    // The map has been refreshed meanwhile, without affecting the replica connection.
    caller.router.callReplica('replica', 'k', ['GET', 'k'], 250, ignore, ignore);
    world.run(50);
    expect(notified.get(7401)?.filter((message) => message === 'READONLY').length).toBe(1);
  });

  test('fails a call for an unserved slot, and refreshes the map', () => {
    let last = 9;
    const { program } = scripted(
      ([name], port) =>
        name === 'CLUSTER' ? slotsAt([0, 5, 7400], [6, last, 7401]) : `:${port}\r\n`,
      { ports: [7400, 7401] },
    );
    const { world, caller } = open({ program });
    const call = caller.call(['GET', 'k']);
    expect(call.result).toMatchObject({
      code: 'ERR_CACHECTL_CONNECT',
      message: 'no node serves the slot of this key',
    });
    const { router } = caller;
    expect(router.ownerOf('k')).toBeUndefined();
    expect(router.status()).toEqual([
      { node: 'node:7400', state: 'connected' },
      { node: 'node:7401', state: 'idle' },
    ]);
    last = 16_383;
    world.run(5);
    expect(router.ownerOf('k')).toBe('node:7401');
    expect(caller.resultAfter(5, ['GET', 'k'])).toBe(7401);
  });
});
