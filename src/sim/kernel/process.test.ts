import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Runtime } from '../../base/runtime/index.ts';
import { SimClock } from './clock.ts';
import { EventQueue } from './event-queue.ts';
import type { SimProcess } from './process.ts';
import { Simulation } from './simulation.ts';

const ppm = fc.integer({ min: -100_000, max: 100_000 });

describe('a clock', () => {
  test('is monotonic under any drift, and its wall time steps by the given amount', () => {
    const changes = fc.array(fc.record({ afterUs: fc.nat(5_000_000), driftPpm: ppm }));
    fc.assert(
      fc.property(changes, fc.nat(1_000_000), (list, offsetUs) => {
        const queue = new EventQueue();
        const clock = new SimClock(queue, { offsetUs, driftPpm: 0, wallUs: 50 });
        let before = clock.monotonicUs();
        expect(before).toBe(offsetUs);
        for (const { afterUs, driftPpm } of list) {
          const wallBefore = clock.wallUs();
          clock.stepWall(-77);
          expect(clock.wallUs()).toBe(wallBefore - 77);
          queue.runUntil(queue.nowUs + afterUs);
          clock.setDrift(driftPpm);
          expect(clock.monotonicUs()).toBeGreaterThanOrEqual(before);
          before = clock.monotonicUs();
        }
      }),
    );
  });

  test('converts a local delay to virtual time, exact to the microsecond', () => {
    fc.assert(
      fc.property(ppm, fc.nat(100_000_000), fc.nat(1_000_000), (driftPpm, localUs, afterUs) => {
        const queue = new EventQueue();
        const clock = new SimClock(queue, { offsetUs: 0, driftPpm, wallUs: 0 });
        queue.runUntil(afterUs);
        const from = clock.monotonicUs();
        const delayUs = clock.virtualDelayUs(localUs);
        queue.runUntil(afterUs + Math.max(0, delayUs - 1));
        const isShortBefore = clock.monotonicUs() - from < localUs;
        expect(isShortBefore).toBe(delayUs > 0);
        queue.runUntil(afterUs + delayUs);
        expect(clock.monotonicUs() - from).toBeGreaterThanOrEqual(localUs);
      }),
    );
  });
});

describe('a suspended machine', () => {
  test.each([
    { wallRuns: true, wallMs: 1000 },
    { wallRuns: false, wallMs: 300 },
  ])('times timers by its monotonic clock (wall clock runs: $wallRuns)', ({ wallRuns, wallMs }) => {
    const fired: number[] = [];
    const { simulation, process } = makeProcess(({ clock, timers }) => {
      const [startUs, wallUs] = [clock.monotonicUs(), clock.wallUs()];
      timers.after(300, () => {
        fired.push(clock.monotonicUs() - startUs, clock.wallUs() - wallUs);
      });
    });
    process.start();
    simulation.queue.runUntil(100_000);
    process.sleep(wallRuns);
    simulation.queue.runUntil(800_000);
    expect(fired).toEqual([]);
    process.wake();
    simulation.queue.runUntil(999_999);
    expect(fired).toEqual([]);
    simulation.queue.runUntil(1_000_000);
    expect(fired).toEqual([300_000, wallMs * 1000]);
    expect(process.clock.wasCoverageLost(800_000, 1)).toBe(!wallRuns);
  });

  test('has running clocks again after a power loss and a restart', () => {
    const { simulation, process } = makeProcess(() => {});
    process.start();
    process.sleep(true);
    simulation.queue.runUntil(100);
    process.losePower('keep');
    const [monotonicUs, wallUs] = [process.clock.monotonicUs(), process.clock.wallUs()];
    process.start();
    simulation.queue.runUntil(150);
    expect(process.isAsleep).toBe(false);
    expect(process.clock.monotonicUs() - monotonicUs).toBe(50);
    expect(process.clock.wallUs() - wallUs).toBe(50);
  });
});

function makeProcess(program: (runtime: Runtime) => void, timerLatenessUsMax = 0) {
  const simulation = new Simulation({
    seed: 5,
    network: {
      latency: { shape: 'uniform', minUs: 1, spreadUs: 0 },
      loss: [0, 1],
      reset: [0, 1],
      split: [0, 1],
      bitFlip: [0, 1],
      replay: [0, 1],
      giveUpUs: 1,
    },
  });
  const process = simulation.addProcess({
    name: 'p',
    zone: 'z1',
    clock: { offsetUs: 0, driftPpm: 0, wallUs: 0 },
    timerLatenessUsMax,
    decideDisk: () => ({ delayUs: 10 }),
    program,
  });
  const run = (milliseconds: number): void =>
    simulation.queue.runUntil(simulation.queue.nowUs + milliseconds * 1000);
  return { simulation, process, run };
}

/** Appends `a`, `b`, `c`, … sequentially, each after the previous append completes. */
function writer(runtime: Runtime): void {
  runtime.disk.openAppend('file', (_, file) => {
    const write = (letter: number): void =>
      file.append(Buffer.from(String.fromCharCode(letter)), () => write(letter + 1));
    write(97);
  });
}

function written(process: SimProcess): string {
  return Buffer.from(process.disk.image().files.get('file') ?? []).toString();
}

describe('a process', () => {
  test('can crash at any side effect: earlier effects are applied, later ones are not', () => {
    for (let effects = 1; effects < 8; effects += 1) {
      const { process, run } = makeProcess(writer);
      process.start();
      process.dieAtEffect(effects, () => process.kill());
      run(1);
      expect(process.status).toBe('down');
      expect(written(process)).toBe('abcdefgh'.slice(0, Math.max(0, effects - 2)));
    }
  });

  test('has no further side effects in the callback in which it crashed', () => {
    const { process, run } = makeProcess((runtime) => {
      runtime.disk.openAppend('one', () => expect.unreachable());
      runtime.disk.openAppend('two', () => expect.unreachable());
      runtime.timers.after(1, () => expect.unreachable());
    });
    process.start();
    process.dieAtEffect(2, () => process.losePower('keep'));
    run(10);
    expect([...process.disk.image().files.keys()]).toEqual(['one']);
  });

  test('gets different random numbers after each restart', () => {
    const draws: number[] = [];
    const { process, run } = makeProcess(({ random }) => draws.push(random.uint32()));
    for (let life = 0; life < 3; life += 1) {
      process.start();
      run(1);
      process.kill();
    }
    expect(new Set(draws).size).toBe(3);
  });

  test('that is paused runs its callbacks later, in order, while its clock keeps running', () => {
    const calls: string[] = [];
    const { process, run } = makeProcess(({ timers, clock }) => {
      for (const delayMs of [3, 1, 2, 30]) {
        timers.after(delayMs, () => calls.push(`${delayMs} at ${clock.monotonicUs()}`));
      }
    });
    process.start();
    run(0);
    process.pause();
    run(20);
    expect(calls).toEqual([]);
    process.resume();
    run(0);
    expect(calls).toEqual(['1 at 20000', '2 at 20000', '3 at 20000']);
    run(10);
    expect(calls).toHaveLength(4);
  });

  test('that was starved of CPU handles network input before its overdue timers', () => {
    const calls: string[] = [];
    const { simulation, process } = makeProcess(({ timers }) => {
      timers.after(5, () => calls.push('timer'));
    });
    process.start();
    simulation.queue.runUntil(1000);
    process.starve();
    process.schedule(1000, 'arrival', () => calls.push('arrival'));
    simulation.queue.runUntil(20_000);
    expect(calls).toEqual([]);
    process.resume();
    simulation.queue.runUntil(20_000);
    expect(calls).toEqual(['arrival', 'timer']);
  });

  test('that resumes from a pause can cancel an overdue timer before it fires', () => {
    const calls: string[] = [];
    const { process, run } = makeProcess(({ timers }) => {
      const second = timers.after(2, () => calls.push('second'));
      timers.after(1, () => {
        calls.push('first');
        second.cancel();
      });
    });
    process.start();
    run(0);
    process.pause();
    run(20);
    process.resume();
    run(20);
    expect(calls).toEqual(['first']);
  });

  test('that is slow runs callbacks in order, each after the previous one has finished', () => {
    const calls: Array<[number, number]> = [];
    const { process, run } = makeProcess(({ timers, clock }) => {
      for (let i = 0; i < 5; i += 1) timers.after(1, () => calls.push([i, clock.monotonicUs()]));
    });
    process.start();
    run(0);
    process.callbackUs = 700;
    run(20);
    expect(calls.map(([i]) => i)).toEqual([0, 1, 2, 3, 4]);
    expect(calls.map(([, at]) => at)).toEqual([1000, 1700, 2400, 3100, 3800]);
  });

  test('never overlaps callbacks or sees its clock go backward, however it is paused', () => {
    const step = fc.tuple(fc.constantFrom('pause', 'starve', 'resume'), fc.nat(30));
    const works = fc.array(fc.nat(50_000), { minLength: 3 });
    fc.assert(
      fc.property(works, fc.array(step), (worksUs, steps) => {
        const reported: number[] = [];
        const { process, run } = makeProcess(({ timers, clock }) => {
          for (const workUs of worksUs) {
            timers.after(1, () => {
              reported.push(clock.monotonicUs());
              process.work(workUs);
              reported.push(clock.monotonicUs());
            });
          }
        });
        process.start();
        for (const [kind, afterMs] of steps) {
          run(afterMs);
          process[kind]();
        }
        process.resume();
        run(10_000);
        expect(reported).toHaveLength(2 * worksUs.length);
        expect(reported).toEqual(reported.toSorted((one, other) => one - other));
      }),
    );
  });

  test('has timers that never fire early or after being cancelled', () => {
    const late: number[] = [];
    const { process, run } = makeProcess(({ timers, clock }) => {
      timers.after(5, () => expect.unreachable()).cancel();
      for (let i = 1; i <= 50; i += 1) {
        timers.after(i, () => late.push(clock.monotonicUs() - i * 1000));
      }
    }, 400);
    process.start();
    run(100);
    expect(Math.min(...late)).toBeGreaterThanOrEqual(0);
    expect(Math.max(...late)).toBeLessThanOrEqual(400);
    expect(new Set(late).size).toBeGreaterThan(10);
  });

  test('loses unsynced data in a power loss, but not when it is killed', () => {
    for (const isKilled of [true, false]) {
      const { process, run } = makeProcess((runtime) => {
        runtime.disk.openAppend('file', () =>
          runtime.disk.syncDirectory('.', () => writer(runtime)),
        );
      });
      process.start();
      run(1);
      if (isKilled) process.kill();
      else process.losePower('drop');
      expect(written(process) === '').toBe(!isKilled);
      expect(process.hasPower).toBe(isKilled);
    }
  });
});
