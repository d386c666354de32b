import { expect, test } from 'vitest';
import type { Runtime } from '../../base/runtime/index.ts';
import { runScenario, runScenarioAsync } from '../runner/run.ts';
import { copyWorld } from '../test-support.ts';

type Program = (runtime: Runtime) => Promise<void>;

/** The `copy` world, in which each process also runs `program`. */
function worldWith(program: Program): ReturnType<typeof copyWorld> {
  const world = copyWorld('none');
  return {
    ...world,
    build: (simulation, scenario, { addPeer }) =>
      world.build(simulation, scenario, {
        addPeer: (name, run) =>
          addPeer(name, (runtime) => {
            void run(runtime);
            return program(runtime);
          }),
      }),
  };
}

const pause = ({ timers }: Runtime, milliseconds: number): Promise<void> =>
  new Promise((resolve) => void timers.after(milliseconds, resolve));

/** An await chain too deep for a fixed number of microtask turns to drain. */
async function deep(calls: number): Promise<number> {
  return calls === 0 ? 0 : 1 + (await deep(calls - 1));
}

test('microtasks drain before the next event, and runs are deterministic', async () => {
  const late: number[] = [];
  const world = worldWith(async (runtime) => {
    for (let i = 0; i < 20; i += 1) {
      await pause(runtime, 10);
      const beforeUs = runtime.clock.monotonicUs();
      await deep(200);
      if (runtime.clock.monotonicUs() !== beforeUs) late.push(i);
      runtime.random.uint32();
    }
  });
  for (let seed = 1; seed <= 5; seed += 1) {
    const scenario = world.draw(seed);
    const { drawLog, traceHash, failure } = await runScenarioAsync(world, scenario, {
      record: true,
    });
    expect(failure).toBeUndefined();
    const again = await runScenarioAsync(world, scenario, { against: drawLog });
    expect(again.traceHash).toBe(traceHash);
  }
  expect(late).toEqual([]);
});

test('two runs started concurrently do not interfere', async () => {
  const world = worldWith((runtime) => pause(runtime, 5));
  const alone = await runScenarioAsync(world, world.draw(1));
  const both = await Promise.all([1, 2].map((seed) => runScenarioAsync(world, world.draw(seed))));
  expect(both[0].traceHash).toBe(alone.traceHash);
  expect(typeof Date.now()).toBe('number');
});

test('a rejection counts as an exception, and globals stay banned after an await', async () => {
  const world = worldWith(async (runtime) => {
    await pause(runtime, 5);
    Date.now();
  });
  const { failure } = await runScenarioAsync(world, world.draw(1));
  expect(failure?.oracle).toBe('no-exception');
  expect(failure?.sentence).toContain('take the time from Runtime.clock');
});

test('the synchronous runner rejects a world that uses promises', () => {
  const world = worldWith((runtime) => pause(runtime, 5));
  expect(() => runScenario(world, world.draw(1))).toThrow('runScenarioAsync');
});
