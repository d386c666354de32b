/**
 * The keys and record formats in an external store.
 *
 * | key            | content                                                     |
 * | -------------- | ----------------------------------------------------------- |
 * | `identity`     | the cluster that owns the prefix                            |
 * | `leader`       | the leader, whose writes are conditional on its version     |
 * | `log/<number>` | a log record: a batch of entries, or a piece of one         |
 * | `base`         | the current snapshot, and the records that it covers        |
 * | `snapshot/<n>` | a piece of a snapshot, named after the last record in it    |
 * | `draft`        | the snapshot that is being written                          |
 * | `seek`         | changed by a peer that cannot hear the leader               |
 * | `alive`        | changed by the leader in response                           |
 * | `probe`        | written by a starting peer to check its write access        |
 *
 * The first four begin with a checksum and a format version, and `base` has the snapshot's
 * checksum, so foreign data is detected and not applied.
 */
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter } from '../../base/runtime/byte-codec.ts';
import { decodeConfiguration, encodeConfiguration } from '../../base/wal/configuration.ts';
import {
  asIndex,
  asPeerId,
  asTerm,
  type Configuration,
  type Index,
  type PeerId,
  type Term,
} from '../../raft/index.ts';
import type { Address } from '../../base/runtime/index.ts';

const FORMAT = 1;
const NUMBER_DIGITS = 16;

export const KEYS = Object.freeze({
  identity: 'identity',
  leader: 'leader',
  base: 'base',
  alive: 'alive',
  seek: 'seek',
  probe: 'probe',
  record: (number: number) => `log/${String(number).padStart(NUMBER_DIGITS, '0')}`,
  draft: 'draft',
  piece: (record: number, piece: number) => `snapshot/${record}-${piece}`,
});

/** 1/48 of etcd's default request limit, because some stores are configured far lower. */
export const PIECE_BYTES = 32 * 1024;

export interface StoreIdentity {
  /** The group's name, as in `MetaPeerOptions`. */
  readonly cluster: string;
  /** Identifies the state that the store was seeded with; empty if none. */
  readonly origin: string;
  /** False while that state is still being written: see `seed.ts`. */
  readonly isWhole: boolean;
  /** Wall-clock time when it was written. */
  readonly foundedAtMs: number;
}

export interface LeaderRecord {
  readonly term: Term;
  readonly peer: PeerId;
  readonly address: Address;
  /** Random per takeover, so that a peer recognizes its own write if the response was lost. */
  readonly attempt: string;
}

/** One piece of a batch of entries. Piece 0 starts a new batch. */
export interface LogRecord {
  readonly term: Term;
  readonly piece: number;
  readonly isLast: boolean;
  /** Checksum of the record before this one. */
  readonly after: number;
  /** The leader's takeover ID, so that no two leaders write identical records. */
  readonly attempt: string;
  readonly bytes: Uint8Array;
}

export interface LogEntry {
  readonly kind: 'data' | 'configuration';
  readonly bytes: Uint8Array;
}

export interface Base {
  /** The last record that the snapshot covers. */
  readonly record: number;
  readonly index: Index;
  readonly term: Term;
  readonly configuration: Configuration;
  /** Checksum of that record. */
  readonly recordChecksum: number;
  readonly sizeBytes: number;
  readonly checksum: number;
  /** Records before this one have certainly been deleted. */
  readonly oldest: number;
}

/** The store has data that was written by another program, or by a later release. */
export class ForeignRecordError extends Error {
  override readonly name = 'ForeignRecordError';
}

export function encodeIdentity({
  cluster,
  origin,
  isWhole,
  foundedAtMs,
}: StoreIdentity): Uint8Array {
  return sealed((writer) => {
    writer.text(cluster);
    writer.text(origin);
    writer.uint8(isWhole ? 1 : 0);
    writer.uint53(foundedAtMs);
  });
}

export function decodeIdentity(bytes: Uint8Array): StoreIdentity {
  return unsealed(KEYS.identity, bytes, (reader) => ({
    cluster: reader.text(),
    origin: reader.text(),
    isWhole: reader.uint8() === 1,
    foundedAtMs: reader.isAtEnd ? 0 : reader.uint53(),
  }));
}

export function encodeLeader({ term, peer, address, attempt }: LeaderRecord): Uint8Array {
  return sealed((writer) => {
    writer.uint53(term);
    writer.text(peer);
    writer.text(address.host);
    writer.uint16(address.port);
    writer.text(attempt);
  });
}

export function decodeLeader(bytes: Uint8Array): LeaderRecord {
  return unsealed(KEYS.leader, bytes, (reader) => ({
    term: asTerm(reader.uint53()),
    peer: asPeerId(reader.text()),
    address: { host: reader.text(), port: reader.uint16() },
    attempt: reader.text(),
  }));
}

export function encodeRecord(record: LogRecord): Uint8Array {
  const { term, piece, isLast, after, attempt, bytes } = record;
  return sealed((writer) => {
    writer.uint53(term);
    writer.uint32(piece);
    writer.uint8(isLast ? 1 : 0);
    writer.uint32(after);
    writer.text(attempt);
    writer.bytes(bytes);
  });
}

export function decodeRecord(number: number, bytes: Uint8Array): LogRecord {
  return unsealed(KEYS.record(number), bytes, (reader) => ({
    term: asTerm(reader.uint53()),
    piece: reader.uint32(),
    isLast: reader.uint8() === 1,
    after: reader.uint32(),
    attempt: reader.text(),
    bytes: reader.bytes(),
  }));
}

export function encodeBatch(entries: readonly LogEntry[]): Uint8Array {
  const writer = new ByteWriter();
  writer.uint32(entries.length);
  for (const { kind, bytes } of entries) {
    writer.uint8(kind === 'data' ? 0 : 1);
    writer.bytes(bytes);
  }
  return writer.finish();
}

export function decodeBatch(bytes: Uint8Array): LogEntry[] {
  const reader = new ByteReader(bytes);
  return Array.from({ length: reader.uint32() }, () => ({
    kind: reader.uint8() === 0 ? 'data' : 'configuration',
    bytes: reader.bytes(),
  }));
}

export function encodeBase(base: Base): Uint8Array {
  return sealed((writer) => {
    writer.uint53(base.record);
    writer.uint53(base.index);
    writer.uint53(base.term);
    writer.bytes(encodeConfiguration(base.configuration));
    writer.uint32(base.recordChecksum);
    writer.uint53(base.sizeBytes);
    writer.uint32(base.checksum);
    writer.uint53(base.oldest);
  });
}

export function decodeBase(bytes: Uint8Array): Base {
  return unsealed(KEYS.base, bytes, (reader) => ({
    record: reader.uint53(),
    index: asIndex(reader.uint53()),
    term: asTerm(reader.uint53()),
    configuration: decodeConfiguration(reader.bytes()),
    recordChecksum: reader.uint32(),
    sizeBytes: reader.uint53(),
    checksum: reader.uint32(),
    oldest: reader.uint53(),
  }));
}

/** `checksum u32 · format u8 · …`; the checksum covers everything after it. */
function sealed(write: (writer: ByteWriter) => void): Uint8Array {
  const content = new ByteWriter();
  content.uint8(FORMAT);
  write(content);
  const bytes = content.finish();
  const writer = new ByteWriter();
  writer.uint32(crc32(bytes));
  const checksum = writer.finish();
  const whole = new Uint8Array(checksum.length + bytes.length);
  whole.set(checksum);
  whole.set(bytes, checksum.length);
  return whole;
}

function unsealed<T>(key: string, bytes: Uint8Array, read: (reader: ByteReader) => T): T {
  const content = bytes.subarray(4);
  const isWhole = bytes.length > 5 && new ByteReader(bytes).uint32() === crc32(content);
  if (!isWhole) {
    const message = `its key '${key}' was not written by cachectl: give the cluster a prefix of its own`;
    throw new ForeignRecordError(message);
  }
  const reader = new ByteReader(content);
  const format = reader.uint8();
  if (format !== FORMAT) {
    const message = `its key '${key}' has format ${format}, written by a later release of cachectl: start this peer with that release`;
    throw new ForeignRecordError(message);
  }
  return read(reader);
}
