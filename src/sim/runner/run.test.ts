import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { runScenario } from './run.ts';
import { copyWorld } from '../test-support.ts';
import { Divergence } from '../kernel/trace.ts';

const sound = copyWorld('none');

function seedsUntilFailure(bug: Parameters<typeof copyWorld>[0], seedsMax: number) {
  const world = copyWorld(bug);
  for (let seed = 0; seed < seedsMax; seed += 1) {
    const { failure } = runScenario(world, world.draw(seed));
    if (failure !== undefined) return { seed, ...failure };
  }
  return undefined;
}

describe('a run', () => {
  test('of a correct system passes all oracles and reaches all coverage points', () => {
    const reached = new Set<string>();
    for (let seed = 0; seed < 50 * EFFORT; seed += 1) {
      const { failure, points } = runScenario(sound, sound.draw(seed));
      expect(failure, `seed ${seed}`).toBeUndefined();
      for (const [name] of points.entries()) reached.add(name);
    }
    expect([...reached].sort()).toEqual([...sound.points].sort());
  });

  test('is deterministic: the same seed gives the same trace hash and step count', () => {
    for (let seed = 0; seed < 5 * EFFORT; seed += 1) {
      const once = runScenario(sound, sound.draw(seed), { record: true });
      const again = runScenario(sound, sound.draw(seed), { against: once.drawLog });
      expect([again.traceHash, again.steps]).toEqual([once.traceHash, once.steps]);
    }
  });

  test('that diverges from its recording stops at the first differing step', () => {
    const { drawLog } = runScenario(sound, sound.draw(3), { record: true });
    const at = Math.floor(drawLog.length / 2);
    const other = drawLog.slice();
    other[at] ^= 1;
    expect(() => runScenario(sound, sound.draw(3), { against: other })).toThrow(Divergence);
    expect(() => runScenario(sound, sound.draw(3), { against: other })).toThrow(`at step ${at},`);
  });

  test('has a different trace for another seed or a modified scenario', () => {
    const { traceHash } = runScenario(sound, sound.draw(7));
    expect(runScenario(sound, sound.draw(8)).traceHash).not.toBe(traceHash);
    const scenario = sound.draw(7);
    const shorter = { ...scenario, operations: scenario.operations.slice(1) };
    expect(runScenario(sound, shorter).traceHash).not.toBe(traceHash);
  });

  test.each([
    ['ackBeforeSync', 'kept', 1000],
    ['trustBytes', 'equal copies', 200],
    ['useDate', 'no-exception', 1],
    ['spin', 'bounded-work', 1],
  ] as const)('finds the bug %s by the oracle %s', (bug, oracle, seedsMax) => {
    expect(seedsUntilFailure(bug, seedsMax)?.oracle).toBe(oracle);
  });

  test('reports which Runtime API was bypassed, with a stack trace', () => {
    const failure = seedsUntilFailure('useDate', 1);
    expect(failure?.sentence).toContain('take the time from Runtime.clock');
    expect(failure?.stack).toContain('test-support.ts');
  });
});
