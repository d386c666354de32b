/** HyperLogLogs: strings that estimate cardinality, with a standard error of 0.81%. */
import { copyBytes } from '../../../base/runtime/index.ts';
import { OVERALLOCATED_BYTES_MIN } from '../../../engine/index.ts';
import { SHARD_ROLE } from '../../routing/routing.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { atOnce, isLongRequest, type Rest, type Work } from '../../exec/work.ts';
import { overItems, type Items } from '../../exec/items.ts';
import { bytesOfArguments, type Sizes } from '../../exec/growth.ts';
import { Draft, SPARSE_BYTES_MAX } from './draft.ts';
import {
  CACHE_AT,
  cacheCount,
  cachedCount,
  DENSE,
  DENSE_BYTES,
  denseOffset,
  EMPTY,
  ENCODING_AT,
  HEADER_BYTES,
  isHyperLogLog,
  mergeInto,
  raiseDense,
  STALE,
  STALE_AT,
} from './encodings.ts';
import { estimate, observationOf, RANKS, REGISTERS } from './registers.ts';

const NOT_ONE = 'WRONGTYPE Key is not a valid HyperLogLog string value.';
const CORRUPT = 'INVALIDOBJ Corrupted HLL object detected';
/** With more elements than this, repeated ones skip the linear search of the sparse encoding. */
const FEW_ELEMENTS = 16;
/** With more elements than this, replicas are sent the whole value. */
const PATCHED_ELEMENTS_MAX = 256;
/** Keys between two checks of the time. */
const MERGED_TOGETHER = 8;
const LOOKUPS_A_MERGE = 32;

/** Limits the keys that are remembered, so that their repetitions can be skipped. */
const REMEMBERED_MAX = 16_384;

const sharedDraft = new Draft();
/** One register per byte. */
const registers = new Uint8Array(REGISTERS);

/** Whether the record is missing or a HyperLogLog. */
function isValid(call: Call, ref: number): boolean {
  if (call.string(ref) === 0) return true;
  const { arena } = call.engine;
  return isHyperLogLog(arena.octets(ref), arena.valueStart(ref), arena.valueLength(ref));
}

function isDense({ engine: { arena } }: Call, ref: number): boolean {
  return ref !== 0 && arena.octets(ref)[arena.valueStart(ref) + ENCODING_AT] === DENSE;
}

const observe = ({ bytes, starts, ends }: Call, index: number): number =>
  observationOf(bytes, starts[index], ends[index]);
const indexIn = (observation: number): number => Math.floor(observation / RANKS);

/** The steps of a long request share a draft, and the last stores it: a guardrail may still refuse that. */
interface Additions extends Items {
  readonly draft: Draft;
}

const SHORT_ADDITIONS: Additions = { first: 2, width: 1, draft: sharedDraft };

const additionsOf = (call: Call): Additions =>
  isLongRequest(call) ? { ...SHORT_ADDITIONS, draft: new Draft() } : SHORT_ADDITIONS;

/** Returns 1 if it has changed the value. */
function pfadd(
  call: Call,
  _node: NodeParts,
  from: number,
  to: number,
  { draft }: Additions,
): number {
  const ref = call.engine.use(call.domain, call.bytes, call.starts[1], call.length(1));
  if (!isValid(call, ref)) {
    call.fail(NOT_ONE);
    return 0;
  }
  if (isDense(call, ref) && call.count <= PATCHED_ELEMENTS_MAX)
    return addInPlace(call, ref, from, to);
  if (from === SHORT_ADDITIONS.first) loadDraft(call, draft, ref);
  const seen = call.count > FEW_ELEMENTS ? registers.fill(0) : undefined;
  for (let element = from; element < to; element++) {
    const observation = observe(call, element);
    const [index, rank] = [indexIn(observation), observation % RANKS];
    if (seen !== undefined) {
      if (seen[index] >= rank) continue;
      seen[index] = rank;
    }
    if (draft.raise(index, rank)) draft.isChanged = true;
  }
  const mustStore = to === call.count && (ref === 0 || draft.isChanged || draft.isCorrupt);
  return mustStore && storeDraft(call, draft, ref) ? 1 : 0;
}

function addInPlace(call: Call, ref: number, from: number, to: number): number {
  const { arena } = call.engine;
  const [octets, start] = [arena.octets(ref), arena.valueStart(ref)];
  let ranges: number[] | undefined;
  for (let element = from; element < to; element++) {
    const observation = observe(call, element);
    const index = indexIn(observation);
    if (!raiseDense(octets, start, index, observation % RANKS)) continue;
    ranges ??= [STALE_AT, HEADER_BYTES];
    ranges.push(denseOffset(index), Math.min(DENSE_BYTES, denseOffset(index) + 2));
  }
  if (ranges !== undefined) {
    octets[start + STALE_AT] |= STALE;
    call.patched(1, ref, DENSE_BYTES, ranges);
  }
  return ranges === undefined ? 0 : 1;
}

function loadDraft({ engine: { arena } }: Call, draft: Draft, ref: number): void {
  if (ref === 0) draft.load(EMPTY, 0, EMPTY.length);
  else draft.load(arena.octets(ref), arena.valueStart(ref), arena.valueLength(ref));
}

/**
 * Stores the draft at key 1, which keeps its TTL; false after an error reply.
 *
 * @param old the key's record, or 0
 */
function storeDraft(call: Call, draft: Draft, old: number): boolean {
  const { bytes, length, isCorrupt } = draft;
  if (isCorrupt) {
    call.fail(CORRUPT);
    return false;
  }
  bytes[STALE_AT] |= STALE;
  if (length < OVERALLOCATED_BYTES_MIN) return storeShortDraft(call, draft, old);
  const { arena } = call.engine;
  const lengthBefore = old === 0 ? 0 : arena.valueLength(old);
  if (!call.allowsLength(1, lengthBefore, length) || !call.reserve(1, length)) return false;
  const ref = call.resize(1, length);
  copyBytes(bytes, 0, arena.octets(ref), arena.valueStart(ref), length);
  call.changed(1, ref);
  return true;
}

/** A short value gets no spare capacity from `resize`, and replacing it is faster. */
function storeShortDraft(call: Call, { bytes, length }: Draft, old: number): boolean {
  const { arena } = call.engine;
  const isResized = old === 0 || arena.valueLength(old) !== length;
  if (!call.fitsLimits(1, length) || (isResized && !call.allowsGrowth(length))) return false;
  if (call.store(1, bytes, 0, length, old === 0 ? 0 : arena.deadline(old))) return true;
  call.fail(ERRORS.outOfMemory);
  return false;
}

/** The union of all keys. */
interface Union {
  readonly registers: Uint8Array;
  hasDense: boolean;
}

/**
 * Merges all keys, and calls `use` unless that fails.
 *
 * @param firstRef the record of key 1, which was already read
 */
function unite(call: Call, firstRef: number, use: (union: Union) => void): Rest {
  if (call.count <= MERGED_TOGETHER)
    return atOnce(mergeAll(call, firstRef, { registers, hasDense: false }, use));
  return mergeAll(call, firstRef, { registers: new Uint8Array(REGISTERS), hasDense: false }, use);
}

function* mergeAll(call: Call, firstRef: number, union: Union, use: (union: Union) => void): Work {
  const { engine } = call;
  const { arena } = engine;
  const merged = new Set<number>();
  let { relocations } = engine;
  union.registers.fill(0);
  for (let index = 1, cost = 0; index < call.count; index++) {
    if (++cost >= MERGED_TOGETHER * LOOKUPS_A_MERGE) {
      yield;
      cost = 0;
      // Another record may be in the place of one that has moved.
      if (engine.relocations !== relocations || merged.size > REMEMBERED_MAX) merged.clear();
      ({ relocations } = engine);
    }
    const ref = index === 1 ? firstRef : call.read(index);
    if (ref === 0 || merged.has(ref)) continue;
    merged.add(ref);
    cost += LOOKUPS_A_MERGE;
    const [start, length] = [arena.valueStart(ref), arena.valueLength(ref)];
    if (!isValid(call, ref)) return call.fail(NOT_ONE);
    if (!mergeInto(union.registers, arena.octets(ref), start, length)) return call.fail(CORRUPT);
    union.hasDense ||= isDense(call, ref);
  }
  use(union);
}

function pfcount(call: Call, node: NodeParts): Rest {
  const { arena } = call.engine;
  const ref = call.read(1);
  const isSingle = call.count === 2;
  if (isSingle && isValid(call, ref)) {
    const cached = ref === 0 ? 0 : cachedCount(arena.octets(ref), arena.valueStart(ref));
    if (cached !== undefined) {
      call.replyInteger(cached);
      return;
    }
  }
  return unite(call, ref, (union) => {
    const count = estimate(union.registers);
    if (isSingle) remember(call, node, ref, count);
    call.replyInteger(count);
  });
}

/**
 * Caches the count in the value, if this node may write to the shard now. The change is replicated,
 * but clients are not notified: the registers are unchanged.
 */
function remember(call: Call, { cluster }: NodeParts, ref: number, count: number): void {
  const { engine, domain, bytes, starts, ends, slot } = call;
  const mayWrite =
    cluster === undefined ||
    (cluster.isOpen && cluster.routing.shardRoleOf(slot) === SHARD_ROLE.primary);
  if (!mayWrite) return;
  const { arena } = engine;
  cacheCount(arena.octets(ref), arena.valueStart(ref), count);
  const ranges = isDense(call, ref) ? [CACHE_AT, HEADER_BYTES] : undefined;
  cluster?.changed(domain, bytes, starts[1], ends[1], slot, ref, undefined, ranges);
}

function pfmerge(call: Call): Rest {
  return unite(call, call.read(1), (union) => {
    const old = call.find(1);
    loadDraft(call, sharedDraft, old);
    if (union.hasDense) sharedDraft.setDense(union.registers);
    else sharedDraft.raiseAll(union.registers);
    if (storeDraft(call, sharedDraft, old)) call.ok();
  });
}

const DENSE_ESTIMATE_BYTES = 13 * 1024;
/** The most that one element adds to the sparse encoding. */
const SPARSE_ELEMENT_BYTES = 3;

function addedBytesOf(call: Call, sizes: Sizes): number {
  const leastBytes = sizes.least(call, 1);
  const keyBytes = leastBytes === 0 ? bytesOfArguments(call.length(1), 2) : 0;
  const sparseBytes = SPARSE_ELEMENT_BYTES * call.count;
  if (sizes.most(call, 1) + sparseBytes <= SPARSE_BYTES_MAX) return keyBytes + sparseBytes;
  return leastBytes >= DENSE_BYTES ? 0 : keyBytes + DENSE_ESTIMATE_BYTES - leastBytes;
}

/** A union of sparse values takes at most as many bytes as they do together. */
function mergedBytesOf(call: Call, sizes: Sizes): number {
  const bytes = sizes.most(call, 1) + sizes.combined('union');
  const leastBytes = sizes.least(call, 1);
  if (leastBytes >= DENSE_BYTES) return 0;
  return (bytes <= SPARSE_BYTES_MAX ? bytes : DENSE_ESTIMATE_BYTES) - leastBytes;
}
const common = { group: 'hyperloglog', since: '2.8.9', isStateless: true } as const;
const first = { first: 1, last: 1, step: 1 };

export const HYPERLOGLOG_COMMANDS: readonly NodeCommand[] = [
  {
    ...common,
    name: 'pfadd',
    arity: -2,
    flags: ['write', 'denyoom', 'fast'],
    keys: [{ ...first, access: 'RW insert' }],
    summary: 'Adds elements to a HyperLogLog; returns 1 if it changed.',
    complexity: 'O(1) for each element',
    // Elements are hashed, not stored.
    longestValueOf: () => 0,
    syntax: 'key [element [element ...]]',
    event: 'pfadd',
    extraBytesOf: addedBytesOf,
    reservesExtra: true,
    run: overItems({
      parse: additionsOf,
      bytesOf: (_call, from) => (from === 2 ? 2 * DENSE_ESTIMATE_BYTES : 0),
      run: pfadd,
      reply: (call, changes) => call.replyInteger(Math.sign(changes)),
    }),
  },
  {
    ...common,
    name: 'pfcount',
    arity: -2,
    flags: ['readonly'],
    keys: [{ ...first, last: -1, access: 'RW access' }],
    summary: 'Estimates the number of distinct elements in the union of HyperLogLogs.',
    complexity: 'O(N) with N keys',
    syntax: 'key [key ...]',
    mayBeSlow: true,
    run: pfcount,
  },
  {
    ...common,
    name: 'pfmerge',
    arity: -2,
    flags: ['write', 'denyoom'],
    keys: [
      { ...first, access: 'RW access insert' },
      { first: 2, last: -1, step: 1, access: 'RO access' },
    ],
    summary: 'Adds the elements of HyperLogLogs to another.',
    complexity: 'O(N) with N keys',
    syntax: 'destination [source [source ...]]',
    mayBeSlow: true,
    event: 'pfadd',
    extraBytesOf: mergedBytesOf,
    run: pfmerge,
  },
];
