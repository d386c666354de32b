/**
 * Draws a node's shards as a grid of cells, with one SVG path for each kind of cell: a filled
 * square is a primary, an empty one a replica, and a cross a copy that is lagging or down.
 */
import type { CopyView, ShardView } from '../meta/admin/index.ts';

export const CELL_PX = 9;
export const COLUMNS = 24;
const SIDE = 7;

export interface Held {
  readonly shard: ShardView;
  readonly copy: CopyView;
}

export type CellKind = 'primary' | 'replica' | 'behind';

/** Each node's copies: primaries first, and then in shard order. */
export function heldByNode(shards: readonly ShardView[]): ReadonlyMap<string, readonly Held[]> {
  const primaries = new Map<string, Held[]>();
  const others = new Map<string, Held[]>();
  for (const shard of shards) {
    for (const copy of shard.copies) {
      const by = copy.role === 'primary' ? primaries : others;
      const held = by.get(copy.node);
      if (held === undefined) by.set(copy.node, [{ shard, copy }]);
      else held.push({ shard, copy });
    }
  }
  const nodes = new Set([...primaries.keys(), ...others.keys()]);
  const all = (node: string) => [...(primaries.get(node) ?? []), ...(others.get(node) ?? [])];
  return new Map([...nodes].map((node) => [node, all(node)]));
}

export function kindOf({ role, isAlive, isCaughtUp }: CopyView): CellKind {
  if (!isAlive || !isCaughtUp) return 'behind';
  return role === 'primary' ? 'primary' : 'replica';
}

/** An SVG path for all cells of a kind. */
export function pathOf(cells: readonly CellKind[], kind: CellKind): string {
  let path = '';
  for (const [index, each] of cells.entries()) {
    if (each !== kind) continue;
    const x = (index % COLUMNS) * CELL_PX + 1;
    const y = Math.floor(index / COLUMNS) * CELL_PX + 1;
    path += SHAPES[kind](x, y);
  }
  return path;
}

const SHAPES: Readonly<Record<CellKind, (x: number, y: number) => string>> = {
  primary: (x, y) => `M${x} ${y}h${SIDE}v${SIDE}h-${SIDE}z`,
  replica: (x, y) => `M${x + 0.5} ${y + 0.5}h${SIDE - 1}v${SIDE - 1}h-${SIDE - 1}z`,
  behind: (x, y) => `M${x + 1} ${y + 1}l5 5m0-5l-5 5`,
};
