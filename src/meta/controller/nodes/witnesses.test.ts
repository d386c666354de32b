import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  fencesNeeded,
  NO_WITNESSES,
  nodeIdOfName,
  promisesNeeded,
  WITNESSES_MAX,
  type NodeRecord,
} from '../../../model/index.ts';
import { chooseWitnesses } from './witnesses.ts';

test('the two quorums overlap, and half of the witnesses are enough to fence', () => {
  for (let count = 1; count <= WITNESSES_MAX; count++) {
    expect(fencesNeeded(count) + promisesNeeded(count)).toBeGreaterThan(count);
    expect(promisesNeeded(count)).toBeLessThanOrEqual(count);
    expect(fencesNeeded(count)).toBeLessThanOrEqual(Math.max(1, Math.floor(count / 2)));
  }
  expect(promisesNeeded(0)).toBeGreaterThan(0);
});

const places = fc.array(fc.tuple(fc.nat(3), fc.nat(8)), {
  minLength: 1,
  maxLength: 60,
  size: 'max',
});

const nodesAt = (all: Array<[number, number]>) =>
  all.map(([zone, machine], index) => ({
    id: nodeIdOfName(`n${index}`),
    bootId: `boot ${index}`,
    zone: `z${zone}`,
    machine: `z${zone}m${machine}`,
  })) as NodeRecord[];

const bootsOf = (members: ReadonlyArray<{ bootId: string }>) =>
  new Set(members.map(({ bootId }) => bootId));

test('witnesses cover all zones, and choosing again gives the same set', () => {
  fc.assert(
    fc.property(places, fc.nat(59), (all, count) => {
      const nodes = nodesAt(all);
      const earlier = chooseWitnesses(nodes.slice(0, count), NO_WITNESSES);
      const members = chooseWitnesses(nodes, { version: 1, members: earlier });
      const chosen = nodes.filter(({ bootId }) => bootsOf(members).has(bootId));
      const machinesOf = (some: NodeRecord[]) => new Set(some.map(({ machine }) => machine)).size;
      const isTolerant = machinesOf(nodes) >= 4;
      const eligible = isTolerant ? machinesOf(nodes) : nodes.length;
      expect(chosen).toHaveLength(Math.min(eligible, WITNESSES_MAX));
      // So the loss of a machine is the loss of one witness.
      expect(isTolerant && machinesOf(chosen) < chosen.length).toBe(false);
      expect(new Set(chosen.map(({ zone }) => zone))).toEqual(
        new Set(nodes.map(({ zone }) => zone)),
      );
      expect(bootsOf(chooseWitnesses(nodes, { version: 2, members }))).toEqual(bootsOf(members));
    }),
    { numRuns: 500 },
  );
});
