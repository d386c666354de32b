import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { divideMemory, type Holding } from './memory-shares.ts';

const LIMIT = 1_000_000;

/** Nodes, each with the bytes it holds for a tenant and the number of shards it leads. */
const holdings = fc
  .array(fc.record({ heldBytes: fc.nat(LIMIT), shards: fc.nat(9) }), {
    minLength: 1,
    maxLength: 9,
  })
  .map((nodes) => nodes.map((one, node): Holding<number> => ({ ...one, node, comingBytes: 0 })));

const sum = (numbers: Iterable<number>): number => [...numbers].reduce((all, one) => all + one, 0);
const heldBy = (nodes: ReadonlyArray<Holding<number>>): number =>
  sum(nodes.map(({ heldBytes }) => heldBytes));

describe('memory shares', () => {
  it('cause no eviction while the tenant as a whole is within its quota', () => {
    const written = fc.array(fc.nat(LIMIT), { minLength: 9, maxLength: 9 });
    fc.assert(
      fc.property(holdings, written, written, fc.boolean(), (drawn, writes, coming, isSettled) => {
        const nodes = drawn.map((one) => ({
          ...one,
          comingBytes: isSettled ? 0 : coming[one.node],
        }));
        fc.pre(heldBy(nodes) <= 0.9 * LIMIT);
        const shares = divideMemory(LIMIT, nodes, isSettled);
        const room = 0.95 * LIMIT - heldBy(nodes);
        // Any one node may use all of the remaining quota.
        const one = writes.findIndex((bytes, node) => bytes > 0 && node < nodes.length);
        for (const { node, heldBytes } of nodes) {
          const grown = heldBytes + (node === one ? room : 0);
          expect(shares.get(node)).toBeGreaterThanOrEqual(Math.floor(grown));
        }
      }),
    );
  });

  it('never shrink a node of a tenant that is within its quota, even barely', () => {
    fc.assert(
      fc.property(holdings, fc.integer({ min: 950, max: 1000 }), (drawn, permille) => {
        const scale = (LIMIT * permille) / 1000 / Math.max(1, heldBy(drawn));
        const nodes = drawn.map((one) => ({
          ...one,
          heldBytes: Math.floor(one.heldBytes * scale),
        }));
        const shares = divideMemory(LIMIT, nodes, true);
        for (const { node, heldBytes } of nodes) {
          expect(shares.get(node)).toBeGreaterThanOrEqual(heldBytes);
        }
      }),
    );
  });

  it('bring a tenant that keeps writing to its quota, and keep it there', () => {
    fc.assert(
      fc.property(holdings, fc.nat(8), (drawn, busy) => {
        let nodes = drawn;
        // Writes go to one node or to all.
        const isWritten = (node: number): boolean => busy >= nodes.length || node === busy;
        for (let round = 0; round < 200; round++) {
          const shares = divideMemory(LIMIT, nodes, true);
          nodes = nodes.map((one) => {
            const share = shares.get(one.node) ?? 0;
            return {
              ...one,
              heldBytes: isWritten(one.node) ? share : Math.min(one.heldBytes, share),
            };
          });
          if (round > 60) expect(heldBy(nodes)).toBeLessThanOrEqual(1.05 * LIMIT);
        }
        const hasShards = nodes.some(({ node, shards }) => isWritten(node) && shards > 0);
        if (hasShards) expect(heldBy(nodes)).toBeGreaterThanOrEqual(0.95 * LIMIT);
      }),
    );
  });

  it('do not shrink until moves have settled, and then only gradually', () => {
    const moved = [0, 1].map((node): Holding<number> => {
      return { node, heldBytes: 0.7 * LIMIT, comingBytes: 0, shards: 1 };
    });
    expect([...divideMemory(LIMIT, moved, false).values()]).toEqual([700_000, 700_000]);
    expect([...divideMemory(LIMIT, moved, true).values()]).toEqual([665_000, 665_000]);
  });

  it('allow for the shards that a node is about to lead', () => {
    const full = [
      { node: 0, heldBytes: LIMIT, comingBytes: 0, shards: 0 },
      { node: 1, heldBytes: 0, comingBytes: LIMIT, shards: 1 },
    ];
    expect(divideMemory(LIMIT, full, false).get(1)).toBe(LIMIT);
  });

  it('let initially empty shards grow to the size of the others', () => {
    let nodes = [0, 1].map((node): Holding<number> => {
      return { node, heldBytes: node === 0 ? LIMIT : 0, comingBytes: 0, shards: 4 };
    });
    for (let round = 0; round < 200; round++) {
      const shares = divideMemory(LIMIT, nodes, true);
      nodes = nodes.map((one) => ({ ...one, heldBytes: shares.get(one.node) ?? 0 }));
    }
    expect(nodes[1].heldBytes).toBeGreaterThan(0.45 * LIMIT);
  });
});
