/** Leadership while the machines of the meta peers are short of CPU. */
import { describe, expect, test } from 'vitest';
import { TIMING } from '../model/index.ts';
import type { SimProcess } from '../sim/index.ts';
import { type Keeper, MetaWorld } from '../../test/harness/simulated/meta.ts';

const SEEDS = [1, 2, 3, 4, 5];

function led(keptBy: Keeper, seed: number) {
  const world = new MetaWorld({ seed, keptBy });
  world.run(3000);
  const { leader } = world;
  const leading = world.processOf(leader);
  const following = world.processes.filter((process) => process !== leading);
  const starve = (processes: readonly SimProcess[], forMs: number, rounds = 1): void => {
    for (let round = 0; round < rounds; round++) {
      for (const process of processes) process.starve();
      world.run(forMs);
      for (const process of processes) process.resume();
      world.run(70);
    }
  };
  const { term } = leader.raftStatus();
  const isReplaced = (): boolean =>
    [...world.peers.values()].some((peer) => peer.raftStatus().term > term);
  return { world, leading, following, starve, isReplaced };
}

describe.each(['peers', 'etcd'] as const)('with the metadata in %s, a leader', (keptBy) => {
  test.each(SEEDS)('keeps leading if its followers are also starved of CPU (%i)', (seed) => {
    const { leading, following, starve, isReplaced } = led(keptBy, seed);
    starve(following, 200, 4);
    starve([leading], 230, 8);
    starve([leading], 1400);
    expect(isReplaced()).toBe(false);
  });

  test.each(SEEDS)('whose machine alone is busy is replaced (%i)', (seed) => {
    const { leading, starve, isReplaced } = led(keptBy, seed);
    starve([leading], 230, 8);
    expect(isReplaced()).toBe(false);
    starve([leading], 1400);
    expect(isReplaced()).toBe(true);
  });

  test.each(SEEDS)('that is killed on a busy machine is replaced promptly (%i)', (seed) => {
    const { world, leading, starve, isReplaced } = led(keptBy, seed);
    starve(world.processes, 500, 8);
    world.run(200);
    expect(isReplaced()).toBe(false);
    leading.kill();
    world.run(3 * TIMING.electionTimeoutMs);
    expect(isReplaced()).toBe(true);
  });
});
