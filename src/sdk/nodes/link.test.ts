import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { replyText } from '../../base/resp/index.ts';
import type { Network, Runtime } from '../../base/runtime/index.ts';
import {
  type Outcome,
  Caller,
  allSlotsAt,
  answering,
  codeOf,
  countTimers,
  scripted,
} from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';
import type { Program } from '../../sim/index.ts';
import type { CacheOptions } from '../options.ts';

interface Setup extends Partial<CacheOptions> {
  /** Default: a standalone node. */
  readonly program?: Program;
  readonly afterMs?: number;
}

/** A caller that has had `afterMs` to connect. */
function open({ program, afterMs = 50, ...options }: Setup = {}) {
  const world = new SdkWorld(program && { program });
  const caller = new Caller(world, options);
  world.run(afterMs);
  return { world, caller };
}

describe('a link, in simulation', () => {
  test('settles every call once, on time and with its own reply under any fault, and then closes', () => {
    const step = fc.oneof(
      { weight: 8, arbitrary: fc.record({ do: fc.constant('set'), key: fc.nat(4) }) },
      { weight: 8, arbitrary: fc.record({ do: fc.constant('get'), key: fc.nat(4) }) },
      { weight: 8, arbitrary: fc.record({ do: fc.constant('wait'), ms: fc.nat(120) }) },
      {
        weight: 2,
        arbitrary: fc.record({ do: fc.constantFrom('cut', 'heal', 'pause', 'resume') }),
      },
      { weight: 2, arbitrary: fc.record({ do: fc.constantFrom('kill', 'start', 'reset') }) },
    );
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), fc.nat(), (steps, seed) => {
        const world = new SdkWorld({
          seed,
          network: {
            latency: { shape: 'bimodal', minUs: 50, spreadUs: 40_000 },
            split: [1, 3],
            loss: [1, 20],
            reset: [1, 60],
          },
        });
        const { node, client, simulation } = world;
        const { runtime, running } = countTimers(world.runtime);
        const caller = new Caller(world, {}, runtime);
        world.run(2_500);
        const there = simulation.network.link(client, node);
        const written = new Map<number, Set<string>>();
        const reads: Array<{ key: number; outcome: Outcome }> = [];
        steps.forEach((one, index) => {
          if (one.do === 'set' && 'key' in one) {
            const value = `${one.key}#${index}`;
            caller.call(['SET', `k${one.key}`, value]);
            written.set(one.key, (written.get(one.key) ?? new Set()).add(value));
          } else if (one.do === 'get' && 'key' in one) {
            reads.push({ key: one.key, outcome: caller.call(['GET', `k${one.key}`]) });
          } else if (one.do === 'wait' && 'ms' in one) world.run(one.ms);
          else if (one.do === 'cut' && there.cuts === 0) simulation.network.cut(there);
          else if (one.do === 'heal' && there.cuts > 0) simulation.network.heal(there);
          else if (one.do === 'pause' && node.status === 'running') node.pause();
          else if (one.do === 'resume' && node.status === 'paused') node.resume();
          else if (one.do === 'kill' && node.status !== 'down') node.kill();
          else if (one.do === 'start' && node.status === 'down') node.start();
          else if (one.do === 'reset') simulation.network.resetConnections(client, node);
        });
        let isClosed = false;
        caller.router.close(() => (isClosed = true));
        world.run(251);
        expect([isClosed, running()]).toEqual([true, 0]);
        for (const { count, settledUs, deadlineUs } of caller.outcomes) {
          expect(count).toBe(1);
          expect(settledUs).toBeLessThanOrEqual(deadlineUs + 1_000);
        }
        for (const { key, outcome } of reads) {
          if (!(outcome.result instanceof Uint8Array)) continue;
          expect([...(written.get(key) ?? [])]).toContain(replyText(outcome.result));
        }
      }),
      { numRuns: 60 * EFFORT },
    );
  });

  test('recovers soon after the node restarts', () => {
    const { world, caller } = open();
    expect(caller.opened).toBe('open');
    world.node.kill();
    world.run(10);
    for (let call = 0; call < 20; call++) {
      caller.call(['GET', 'k']);
      world.run(500);
    }
    expect(caller.outcomes.map(codeOf)).toEqual(
      Array.from({ length: 20 }, () => 'ERR_CACHECTL_CONNECT'),
    );
    expect(caller.router.status()).toEqual([{ node: 'node:7400', state: 'lost' }]);
    world.node.start();
    world.run(2_100);
    expect(caller.resultAfter(50, ['GET', 'k'])).toBeNull();
    expect(caller.router.status()).toEqual([{ node: 'node:7400', state: 'connected' }]);
    expect(caller.told).toEqual(['map', 'lost node:7400', 'regained node:7400']);
  });

  test('drops the connection to an unresponsive node, and reconnects', () => {
    const { world, caller } = open({ callsPerNodeMax: 1 });
    const { network } = world.simulation;
    const back = network.link(world.node, world.client);
    network.cut(back);
    expect(caller.resultAfter(1_900, ['GET', 'k'])).toMatchObject({
      code: 'ERR_CACHECTL_TIMEOUT',
      message: 'node:7400 has not answered in time',
    });
    expect(codeOf(caller.call(['GET', 'k']))).toBe('ERR_CACHECTL_OVERLOADED');
    world.run(200);
    network.heal(back);
    world.run(4_000);
    expect(caller.resultAfter(250, ['SET', 'k', 'v'])).toBe('OK');
  });

  test('drops the connection to an unresponsive node even while new calls arrive', () => {
    const { world, caller } = open();
    world.simulation.network.cut(world.simulation.network.link(world.node, world.client));
    for (let call = 0; call < 10; call++) {
      expect(caller.router.status()).toMatchObject([{ state: 'connected' }]);
      caller.call(['GET', 'k']);
      world.run(200);
    }
    world.run(1);
    expect(caller.router.status()).toMatchObject([{ state: 'lost' }]);
  });

  test('waits for a silent node as long as the timeout of its calls, and no longer', () => {
    const { world, caller } = open();
    world.node.pause();
    const patient = caller.call(['SET', 'k', 'v'], 8000);
    caller.call(['GET', 'k']);
    world.run(7000);
    world.node.resume();
    world.run(10);
    expect(patient.result).toBe('OK');
    world.node.pause();
    for (let call = 0; call < 9; call++) {
      expect(caller.router.status()).toMatchObject([{ state: 'connected' }]);
      caller.call(['GET', 'k'], 8000);
      world.run(call < 8 ? 990 : 500);
    }
    expect(caller.router.status()).toMatchObject([{ state: 'lost' }]);
  });

  test('fails fast while every call to a node times out', () => {
    const { world, caller } = open();
    world.simulation.network.cut(world.simulation.network.link(world.node, world.client));
    const late = Array.from({ length: 20 }, () => caller.call(['GET', 'k']));
    for (let waited = 0; waited < 100 && late.some(({ count }) => count === 0); waited++) {
      world.run(20);
    }
    expect(new Set(late.map(codeOf))).toEqual(new Set(['ERR_CACHECTL_TIMEOUT']));
    const message = expect.stringContaining('temporarily skipped');
    expect(caller.resultAfter(1, ['GET', 'k'])).toMatchObject({ message });
  });

  test.each([
    ['all calls too late', 0, 20, true],
    ['most calls in time', 30, 20, false],
    ['a few calls too late', 0, 14, false],
  ])('decides whether to skip a node that answers %s', (_, inTime, late, isLeftAlone) => {
    const { program } = scripted(answering(':1\r\n'), { delayMs: () => 100 });
    const { world, caller } = open({ program, afterMs: 500 });
    caller.call(['GET', 'k'], 50);
    world.run(101);
    for (let call = 0; call < inTime; call++) caller.call(['GET', 'k'], 200);
    world.run(101);
    for (let call = 0; call < late; call++) caller.call(['GET', 'k'], 30 + call);
    world.run(110);
    const next = caller.call(['GET', 'k'], 200);
    world.run(110);
    const message = expect.stringContaining('temporarily skipped');
    expect(next.result).toEqual(isLeftAlone ? expect.objectContaining({ message }) : 1);
  });

  test('rejects calls over the in-flight limit, until replies arrive', () => {
    const { world, caller } = open({ callsPerNodeMax: 3 });
    world.node.pause();
    for (let call = 0; call < 5; call++) caller.call(['GET', `k${call}`]);
    const refused = 'ERR_CACHECTL_OVERLOADED';
    expect(caller.outcomes.map(codeOf)).toEqual([
      undefined,
      undefined,
      undefined,
      refused,
      refused,
    ]);
    world.run(300);
    // The calls have timed out, but their replies are still outstanding.
    expect(codeOf(caller.call(['GET', 'k']))).toBe(refused);
    world.node.resume();
    world.run(10);
    expect(caller.resultAfter(10, ['GET', 'k'])).toBeNull();
  });

  test('closes after the in-flight calls finish, and rejects new ones', () => {
    const { world, caller } = open();
    const last = caller.call(['SET', 'k', 'v']);
    let closed = 0;
    const close = () => caller.router.close(() => closed++);
    close();
    close();
    expect(codeOf(caller.call(['GET', 'k']))).toBe('ERR_CACHECTL_CLOSED');
    expect(closed).toBe(0);
    world.run(10);
    expect(closed).toBe(2);
    expect(last.result).toBe('OK');
    close();
    expect(closed).toBe(3);
  });

  test("closes at the last call's deadline if the node does not respond", () => {
    const { world, caller } = open();
    world.node.pause();
    const last = caller.call(['SET', 'k', 'v'], 400);
    let closed = false;
    caller.router.close(() => (closed = true));
    world.run(399);
    expect(closed).toBe(false);
    world.run(2);
    expect(closed).toBe(true);
    expect(codeOf(last)).toBe('ERR_CACHECTL_TIMEOUT');
  });

  test('batches the calls of one turn into a single write', () => {
    const { seen, program } = scripted(answering(':1\r\n'));
    const { world, caller } = open({ program });
    const before = seen.pieces;
    for (let call = 0; call < 100; call++) caller.call(['GET', `k${call}`]);
    world.run(50);
    expect(seen.pieces - before).toBe(1);
    expect(seen.requests).toBe(101);
    expect(seen.connections).toBe(1);
  });

  test.each([
    ['HTTP/1.1 400 Bad Request\r\n\r\n', 'node:7400: Protocol error: not a reply'],
    [':1\r\n:2\r\n', undefined],
  ])('settles each call once on the malformed reply %j', (answer, text) => {
    const { program } = scripted(answering(answer));
    const { world, caller } = open({ program });
    const [one, other] = [caller.call(['GET', 'a']), caller.call(['GET', 'b'])];
    world.run(300);
    expect([one.count, other.count]).toEqual([1, 1]);
    if (text === undefined) expect(one.result).toBe(1);
    else expect(one.result).toMatchObject({ message: expect.stringContaining(text) });
  });

  test('reports why the connection ended', () => {
    const { program, seen } = scripted(answering(''));
    const { world, caller } = open({ program });
    const ended = caller.call(['GET', 'k']);
    world.run(1);
    for (const connection of seen.open.get(7400) ?? []) connection.close();
    world.run(300);
    const broken = caller.call(['GET', 'k']);
    world.run(1);
    world.simulation.network.resetConnections(world.client, world.node);
    world.run(1);
    expect(ended.result).toMatchObject({
      message: 'node:7400: the node closed the connection',
    });
    expect(ended.result).not.toHaveProperty('cause');
    expect(broken.result).toMatchObject({
      message: 'node:7400: the connection broke (ECONNRESET)',
      cause: { code: 'ECONNRESET' },
    });
  });

  test('is reset when dropped with a write in flight, so that it cannot arrive later', () => {
    const { world, caller } = open();
    const { network } = world.simulation;
    const link = network.link(world.client, world.node);
    network.cut(link);
    caller.call(['SET', 'k', 'late']);
    world.run(3000);
    network.heal(link);
    world.run(3000);
    expect(caller.resultAfter(50, ['GET', 'k'])).toBeNull();
  });

  test('accepts calls made from the callbacks of other calls, even while it breaks', () => {
    const { program } = scripted(answering(':1\r\n:2\r\n'));
    const world = new SdkWorld({ program });
    const { router } = new Caller(world);
    world.run(50);
    const ends: unknown[] = [];
    const callOn = (result: unknown): void => {
      ends.push(result instanceof Error ? result.message : result);
      if (ends.length < 4) router.call('k', ['GET', 'k'], 250, callOn, callOn);
    };
    router.call('k', ['GET', 'k'], 250, callOn, callOn);
    world.run(100);
    const unexpected = 'node:7400: received an unexpected reply';
    expect(ends).toEqual([1, unexpected, 1, unexpected]);
  });

  test('sends TRACE.PARENT on each connection until the node rejects it', () => {
    const notified: string[] = [];
    const { program } = scripted(([name, parent]) => {
      if (name === 'CLUSTER') return allSlotsAt(7400);
      if (name !== 'TRACE.PARENT') return ':7\r\n';
      notified.push(parent);
      return parent === 'c' ? '-ERR unknown command\r\n' : ':1\r\n';
    });
    const { world, caller } = open({ program });
    const callIn = (traceParent: string): void => {
      expect(caller.resultAfter(5, Object.assign(['GET', 'k'], { traceParent }))).toBe(7);
    };
    for (const parent of ['a', 'b', 'c', 'd']) callIn(parent);
    world.simulation.network.resetConnections(world.client, world.node);
    world.run(300);
    callIn('e');
    expect(notified).toEqual(['a', 'b', 'c', 'e']);
  });

  test('stays open while the node replies, however slowly, and while idle', () => {
    const { seen, program } = scripted(answering(':1\r\n'), { delayMs: () => 1_500 });
    const { world, caller } = open({ program, afterMs: 10_000 });
    const impatient = caller.call(['GET', 'k'], 100);
    world.run(2_000);
    expect(codeOf(impatient)).toBe('ERR_CACHECTL_TIMEOUT');
    caller.outcomes.length = 0;
    for (let call = 0; call < 50; call++) {
      caller.call(['GET', `k${call}`], 5_000);
      world.run(100);
    }
    world.run(5_000);
    expect(caller.outcomes.map(({ result }) => result)).toEqual(
      Array.from({ length: 50 }, () => 1),
    );
    expect(seen.connections).toBe(1);
    expect(caller.router.status()).toMatchObject([{ state: 'connected' }]);
  });

  test('times out calls while it is still connecting', () => {
    const { world, caller } = open();
    const { network } = world.simulation;
    network.cut(network.link(world.client, world.node));
    network.resetConnections(world.client, world.node);
    world.run(100);
    const early = caller.call(['GET', 'k'], 100);
    const late = caller.call(['GET', 'k'], 300);
    world.run(101);
    expect([codeOf(early), codeOf(late)]).toEqual(['ERR_CACHECTL_TIMEOUT', undefined]);
    world.run(200);
    expect(late.result).toMatchObject({ message: 'node:7400 was not reached in time' });
  });

  test('does not send calls that have already timed out', () => {
    let writes = 0;
    const { program } = scripted(([name]) => {
      if (name === 'CLUSTER') return allSlotsAt(7400);
      writes++;
      return '+OK\r\n';
    });
    const { world, caller } = open({ program });
    const { network } = world.simulation;
    const there = network.link(world.client, world.node);
    network.cut(there);
    const value = 'x'.repeat(100_000);
    for (let call = 0; call < 100; call++) caller.call(['SET', `k${call}`, value]);
    world.run(300);
    expect(new Set(caller.outcomes.map(codeOf))).toEqual(new Set(['ERR_CACHECTL_TIMEOUT']));
    network.heal(there);
    world.run(1_000);
    // Only 256 KiB of the 10 MB was sent before backpressure set in.
    expect(writes).toBe(3);
    expect(caller.resultAfter(50, ['SET', 'k', 'v'])).toBe('OK');
    const all = Array.from({ length: 100 }, (_, call) => caller.call(['SET', `k${call}`, value]));
    world.run(50);
    expect(new Set(all.map(({ result }) => result))).toEqual(new Set(['OK']));
  });

  test('backs off between connection attempts, and resets the backoff after a success', () => {
    const world = new SdkWorld();
    const dials: number[] = [];
    const runtime = countingDials(world.runtime, () => dials.push(world.simulation.queue.nowUs));
    const caller = new Caller(world, {}, runtime);
    world.run(50);
    const callOften = (milliseconds: number): number => {
      dials.length = 0;
      for (let passed = 0; passed < milliseconds; passed += 10) {
        caller.call(['GET', 'k']);
        world.run(10);
      }
      return dials.length;
    };
    world.node.kill();
    expect(callOften(500)).toBeGreaterThanOrEqual(4);
    expect(callOften(10_000)).toBeLessThanOrEqual(30);
    world.node.start();
    world.run(2_100);
    expect(caller.resultAfter(50, ['GET', 'k'])).toBeNull();
    world.node.kill();
    expect(callOften(500)).toBeGreaterThanOrEqual(4);
  });
});

/** Wraps the runtime to report each connection attempt. */
function countingDials(runtime: Runtime, onDial: () => void): Runtime {
  const network: Network = {
    listen: (address, handler) => runtime.network.listen(address, handler),
    connect: (address, handler) => {
      onDial();
      return runtime.network.connect(address, handler);
    },
  };
  return { ...runtime, network };
}
