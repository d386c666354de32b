/**
 * `CLUSTERSCAN`: iterates over the keys of a whole cluster, shard by shard.
 *
 * A cursor is `fingerprint-{tag}-position`. The tag hashes to a slot of the next shard, so clients
 * route the call to its primary. The position is valid only on this node: if the fingerprint
 * differs, the shard's scan restarts, so keys may repeat but none is missed.
 *
 * With `EPOCH`, a proxy scans all of this node's primary shards at once, provided that both have
 * the same shard map.
 */
import { SLOT_COUNT } from '../../model/index.ts';
import type { Call } from '../exec/call.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { slotForClients } from '../slots.ts';
import { parseScanOptions, replyKeys, replyScan, seenBy, shownOnly } from './keyspace.ts';

export const OTHER_EPOCH = 'ERR the shard map of this node has another epoch';

const LAST_SLOT = SLOT_COUNT - 1;
const CURSOR = /^([0-9a-z]{1,16})-\{(\d{1,9})\}-(\d{1,10})$/;

/** For each slot, a number whose decimal form hashes to it; 0 if not found yet. */
const tags = new Uint32Array(SLOT_COUNT);
let tagsTried = 0;

function tagOf(slot: number): number {
  while (tags[slot] === 0) {
    const tag = Buffer.from(`${++tagsTried}`);
    const place = slotForClients(tag);
    if (tags[place] === 0) tags[place] = tagsTried;
  }
  return tags[slot];
}

interface Range {
  readonly slotFirst: number;
  readonly slotLast: number;
}

function scanCluster(call: Call, node: NodeParts): void {
  const options = parseScanOptions(call, { takesSlot: true });
  if (options === undefined) return;
  const { slot: onlySlot } = options;
  if (call.is(1, '0')) {
    replyKeys(call, cursorOf(call, onlySlot ?? 0, 0), []);
    return;
  }
  const cursor = readClusterCursor(call.text(1));
  if (cursor === undefined) {
    call.fail('ERR invalid cursor');
    return;
  }
  const { fingerprint, slot, position } = cursor;
  if (onlySlot !== undefined && onlySlot !== slot) {
    call.fail('ERR the cursor belongs to another slot');
    return;
  }
  const { cluster } = node;
  const { command, domain } = call;
  const keptIn = domain.slot < 0 ? slot : domain.slot;
  if (command !== undefined && cluster?.router.isTransactionHere(call, command, keptIn) === false)
    return;
  if (options.epoch !== undefined) {
    const cursorAt = (next: number): string => (next === 0 ? '0' : cursorOf(call, slot, next));
    if (options.epoch !== cluster?.routing.map.epoch) call.fail(OTHER_EPOCH);
    else replyScan(call, position, options, { accepts: shownOnly(call, node), cursorAt });
    return;
  }
  const whole = domain.slot < 0 ? shardOf(node, slot) : ALL_SLOTS;
  const { slotFirst, slotLast } = onlySlot === undefined ? whole : rangeOf(onlySlot);
  const from = fingerprint === fingerprintOf(call) ? position : 0;
  replyScan(call, from, options, {
    accepts: seenBy(call, (octets, start, end) => {
      const place = slotForClients(octets, start, end);
      return place >= slotFirst && place <= slotLast;
    }),
    cursorAt: (next) => {
      if (next !== 0) return cursorOf(call, slot, next);
      const isLast = onlySlot !== undefined || slotLast === LAST_SLOT;
      return isLast ? '0' : cursorOf(call, slotLast + 1, 0);
    },
  });
}

const ALL_SLOTS: Range = Object.freeze({ slotFirst: 0, slotLast: LAST_SLOT });

function shardOf(node: NodeParts, slot: number): Range {
  const routing = node.cluster?.routing;
  return routing?.map.shards.at(routing.shardBySlot[slot]) ?? ALL_SLOTS;
}

function rangeOf(slot: number): Range {
  return { slotFirst: slot, slotLast: slot };
}

function cursorOf(call: Call, slot: number, position: number): string {
  return clusterCursor(fingerprintOf(call), slot, position);
}

/** Builds the cursor that resumes at `position` in the shard that owns `slot`. */
export function clusterCursor(fingerprint: string, slot: number, position: number): string {
  return `${fingerprint}-{${tagOf(slot)}}-${position}`;
}

/** Returns undefined for a malformed cursor. */
export function readClusterCursor(
  text: string,
): { readonly fingerprint: string; readonly slot: number; readonly position: number } | undefined {
  const cursor = CURSOR.exec(text);
  if (cursor === null) return undefined;
  const bytes = Buffer.from(text);
  const slot = slotForClients(bytes);
  return { fingerprint: cursor[1], slot, position: Number(cursor[3]) };
}

/** Identifies this process, because its scan positions are meaningless elsewhere. */
function fingerprintOf({ engine }: Call): string {
  return (engine.hash.of(FINGERPRINTED, 0, FINGERPRINTED.length) >>> 0).toString(36);
}

const FINGERPRINTED = Buffer.from('fingerprint');

export const CLUSTER_SCAN_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'clusterscan',
    scans: 'cursor',
    arity: -2,
    flags: ['readonly'],
    keys: [{ first: 1, last: 1, step: 1, access: 'not_key' }],
    routesItself: true,
    tips: ['nondeterministic_output', 'request_policy:special', 'response_policy:special'],
    group: 'generic',
    summary: "Returns a batch of the cluster's keys, and the cursor for the next call.",
    complexity: 'O(1) per call, O(N) for all N keys of each shard',
    syntax: 'cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]',
    mayBeSlow: true,
    proxy: 'refused',
    needsAllKeys: false,
    isSentByProxy: true,
    run: scanCluster,
  },
];
