/**
 * The cursor of `SCAN` at a proxy: a number below 2^53 with which any proxy can continue. Pure.
 *
 * A scan walks each primary once. Its cursor names the node by a hash that also covers which node
 * leads each shard, so it is valid only while no shard changes its primary:
 *
 *     hash, high part: 14 bits | both set: 2 bits | position at the node: 26 bits | hash, low part: 11 bits
 *
 * Otherwise the scan starts again and walks shard by shard. That is slower, but it ends even while
 * shards keep moving. Keys may then come twice:
 *
 *     slot of the shard: 14 bits | 01: 2 bits | position at its primary: 26 bits | which node that was: 11 bits
 *
 * If the shard then gets a primary with the same mark, the scan can leave out keys of that shard. Before
 * feature version 4 the mark is shorter:
 *
 *     slot of the shard: 14 bits | zero: 2 bits | position at its primary: 32 bits | which node that was: 5 bits
 *
 * Version 0.2.0 reads the second form as the last, so the position is rounded down until its low six
 * bits are the mark's high ones. Earlier releases know only the last form. The high part of the hash is a
 * slot of the first shard, so they take the first form for the start of a scan, or refuse it.
 */
import { createHash } from 'node:crypto';
import type { MapNode, NodeId, Shard } from '../model/index.ts';

const CURSOR_BITS = 53;
const SLOT_UNIT = 2 ** 39;
const BY_NODE = 3 * 2 ** 37;
const WITH_LONG_MARK = 2 ** 37;
/** The numbers of different marks. */
export const MARKS = Object.freeze({ short: 2 ** 5, long: 2 ** 11 });
const LOW_HASHES = 2 ** 11;
/** A cursor with 26 bits for it rounds the position down by less than this. */
export const POSITION_UNIT = 2 ** 6;

export interface ShardPlace {
  readonly slot: number;
  readonly position: number;
  /** A short hash of the node's fingerprint. */
  readonly mark: number;
  /** One of `MARKS`. */
  readonly marks: number;
}

/** One primary in the order of a scan. */
export interface Stop {
  /** The first slot of its first shard. */
  readonly slot: number;
  readonly hash: number;
}

export interface NodePlace {
  /** The node to continue at, and those after it. */
  readonly stops: readonly Stop[];
  readonly position: number;
}

export const FIRST_SHARD: ShardPlace = Object.freeze({
  slot: 0,
  position: 0,
  mark: 0,
  marks: MARKS.short,
});

/** Undefined: a shard has no primary. */
export function stopsOf(
  shards: readonly Shard[],
  nodes: ReadonlyMap<NodeId, MapNode>,
): readonly Stop[] | undefined {
  const leaders = shards.map(({ primary }) =>
    primary === null ? undefined : nodes.get(primary)?.bootId,
  );
  if (leaders.length === 0 || leaders.includes(undefined)) return undefined;
  const hashes = (shards[0].slotLast + 1) * LOW_HASHES;
  const base = createHash('sha1').update(leaders.join()).digest().readUInt32BE();
  return [...new Set(leaders)].map((leader, index) => ({
    slot: shards[leaders.indexOf(leader)].slotFirst,
    hash: (base + index) % hashes,
  }));
}

export function shardCursor({ slot, position, mark, marks }: ShardPlace): number {
  const overlap = Math.floor(mark / MARKS.short);
  const steps = Math.floor((position - overlap) / POSITION_UNIT);
  if (marks === MARKS.long && steps >= 0)
    return slot * SLOT_UNIT + WITH_LONG_MARK + steps * marks + mark;
  const kept = marks === MARKS.long ? 0 : position;
  return slot * SLOT_UNIT + kept * MARKS.short + (mark % MARKS.short);
}

export function nodeCursor({ hash }: Stop, position: number): number {
  const high = Math.floor(hash / LOW_HASHES) * SLOT_UNIT;
  return high + BY_NODE + Math.floor(position / POSITION_UNIT) * LOW_HASHES + (hash % LOW_HASHES);
}

/**
 * Decodes a cursor. As in Redis, any number is accepted. Undefined if it is not a number.
 *
 * @param stops undefined if the scan must go shard by shard
 */
export function readCursor(
  text: string,
  stops: readonly Stop[] | undefined,
): ShardPlace | NodePlace | undefined {
  if (!/^[+-]?\d{1,20}$|^$/.test(text)) return undefined;
  const value = Number(BigInt.asUintN(CURSOR_BITS, BigInt(text.replace('+', ''))));
  if (value === 0 && stops !== undefined) return { stops, position: 0 };
  const slot = Math.floor(value / SLOT_UNIT);
  const rest = value % SLOT_UNIT;
  if (rest < BY_NODE) {
    const marks = rest < WITH_LONG_MARK ? MARKS.short : MARKS.long;
    const position = Math.floor((rest % WITH_LONG_MARK) / MARKS.short);
    return { slot, position, mark: rest % marks, marks };
  }
  const hash = slot * LOW_HASHES + (rest % LOW_HASHES);
  const at = stops?.findIndex((stop) => stop.hash === hash) ?? -1;
  if (stops === undefined || at < 0) return FIRST_SHARD;
  return {
    stops: stops.slice(at),
    position: Math.floor((rest - BY_NODE) / LOW_HASHES) * POSITION_UNIT,
  };
}

/** Hashes a node's fingerprint, which is a number in base 36. */
export function markOf(fingerprint: string, marks: number): number {
  return parseInt(fingerprint, 36) % marks;
}
