/**
 * A digest of a value that does not depend on its encoding or on the order of unordered elements. It
 * leaves out what changes without a write: expired hash fields, idle times of consumers and pending
 * entries, and the cached cardinality of a HyperLogLog.
 */
import { createHash, hash } from 'node:crypto';
import {
  PARTS_OF_ELEMENTS,
  piecesOf,
  readStreamState,
  streamNodesOf,
  type RdbEntry,
} from '../../../base/rdb/index.ts';

const PIECE_BYTES = 256 * 1024;
const DAMAGED = 'damaged';
const HYPERLOGLOG = { magic: 'HYLL', cacheStart: 8, cacheEnd: 16 };

/** Undefined for a hash whose fields have all expired. */
export function digestOf(entry: RdbEntry, nowMs: number): string | undefined {
  if (entry.type === 'string') return stringDigest(entry.open().string());
  return entry.type === 'stream' ? streamDigest(entry) : collectionDigest(entry, nowMs);
}

function stringDigest(value: Buffer | undefined): string {
  if (value === undefined) return DAMAGED;
  const { magic, cacheStart, cacheEnd } = HYPERLOGLOG;
  const isSketch = value.length > cacheEnd && value.toString('latin1', 0, magic.length) === magic;
  return hash('sha1', isSketch ? Buffer.from(value).fill(0, cacheStart, cacheEnd) : value);
}

/** Length-prefixed text, so that concatenations are unambiguous. */
function framed(bytes: Uint8Array): string {
  return `${bytes.length}:${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')}`;
}

function scoreOf(text: Buffer): number {
  return Number(text.toString('latin1').replace(/inf$/, 'Infinity'));
}

function collectionDigest(entry: RdbEntry, nowMs: number): string | undefined {
  const { form } = entry;
  if (form === undefined) return DAMAGED;
  const { type } = form;
  let count = 0;
  let sum = 0n;
  for (const piece of piecesOf(entry.open(), form, PIECE_BYTES)) {
    if (piece === undefined) return DAMAGED;
    for (let at = 0; at < piece.length; at += PARTS_OF_ELEMENTS[type]) {
      const deadlineMs = type === 'timed hash' ? Number(piece[at + 2].toString('latin1')) : 0;
      if (deadlineMs !== 0 && deadlineMs <= nowMs) continue;
      let rest = '';
      if (type === 'list') rest = `${count}`;
      else if (type === 'sorted set') rest = `${scoreOf(piece[at + 1])}`;
      else if (type !== 'set') rest = `${framed(piece[at + 1])}${deadlineMs}`;
      sum += BigInt(`0x${hash('sha1', framed(piece[at]) + rest)}`);
      count++;
    }
  }
  return count === 0 ? undefined : `${count} ${sum}`;
}

function streamDigest(entry: RdbEntry): string {
  const digest = createHash('sha1');
  const reader = entry.open();
  for (const node of streamNodesOf(reader)) {
    if (node === undefined) return DAMAGED;
    for (const { id, content } of node) digest.update(`${[id, ...content].map(framed).join('')};`);
  }
  const state = readStreamState(reader, entry.code);
  if (state === undefined) return DAMAGED;
  const groups = state.groups.map(({ name, lastId, consumers, pending }) =>
    JSON.stringify([
      [name, lastId].map(framed),
      consumers.map((consumer) => framed(consumer.name)).toSorted(),
      pending.map(({ id, consumer, times }) => framed(id) + framed(consumer) + times).toSorted(),
    ]),
  );
  return digest.update(framed(state.lastId) + groups.toSorted().join()).digest('hex');
}
