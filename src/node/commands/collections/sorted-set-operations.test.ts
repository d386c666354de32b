import fc from 'fast-check';
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';

const member = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
const source = fc.uniqueArray(fc.record({ name: member, score: fc.integer({ min: -9, max: 9 }) }), {
  selector: ({ name }) => name,
  minLength: 1,
});
const weighted = fc.record({ source, weight: fc.integer({ min: -3, max: 3 }) });
const AGGREGATES = {
  sum: (one: number, other: number) => one + other,
  min: Math.min,
  max: Math.max,
};

// With few sets, members are looked up in the other sets; with many, they are recorded.
test('ZUNIONSTORE gives each member the aggregate of its weighted scores', () => {
  const world = new NodeWorld();
  const reply = world.mainClient.asker(1);
  fc.assert(
    fc.property(
      fc.array(weighted, { minLength: 1, maxLength: 7 }),
      fc.constantFrom('sum', 'min', 'max'),
      (sources, aggregate) => {
        reply('FLUSHALL');
        const wanted = new Map<string, number>();
        for (const [at, { source: members, weight }] of sources.entries()) {
          reply('ZADD', `{k}${at}`, ...members.flatMap(({ name, score }) => [`${score}`, name]));
          for (const { name, score } of members) {
            const before = wanted.get(name);
            const own = weight * score;
            wanted.set(name, before === undefined ? own : AGGREGATES[aggregate](before, own));
          }
        }
        const keys = sources.map((_, at) => `{k}${at}`);
        const weights = sources.map(({ weight }) => `${weight}`);
        const options = ['WEIGHTS', ...weights, 'AGGREGATE', aggregate];
        expect(reply('ZUNIONSTORE', '{k}', `${keys.length}`, ...keys, ...options)).toBe(
          `:${wanted.size}\r\n`,
        );
        for (const [name, score] of wanted) {
          expect(Number(reply('ZSCORE', '{k}', name).split('\r\n')[1])).toBeCloseTo(score);
        }
      },
    ),
  );
});
