/**
 * The subset of ZooKeeper's protocol ("jute") that a store needs: big-endian numbers, and
 * length-prefixed byte strings and messages. In ZooKeeper's sources, `zookeeper.jute` defines the
 * records, and `ZooDefs.java` and `KeeperException.java` the constants.
 */
import { ByteReader, ByteWriter } from '../../base/runtime/byte-codec.ts';

export const TYPES = Object.freeze({
  create: 1,
  delete: 2,
  getData: 4,
  setData: 5,
  ping: 11,
  check: 13,
  multi: 14,
  auth: 100,
  close: -11,
  error: -1,
});

/** Reserved IDs of requests that are answered out of order. */
const PING_XID = -2;
const AUTH_XID = -4;

export const FAULTS = Object.freeze({
  none: 0,
  /** The operation was not attempted, or was rolled back. */
  undone: -2,
  noNode: -101,
  noCa: -102,
  badVersion: -103,
  nodeExists: -110,
  quotaExceeded: -125,
  readOnly: -119,
});

export type ZooKeeperOperation =
  | { readonly kind: 'check'; readonly path: string; readonly version: number }
  | { readonly kind: 'create'; readonly path: string; readonly bytes: Uint8Array }
  | {
      readonly kind: 'setData';
      readonly path: string;
      readonly bytes: Uint8Array;
      /** -1 matches any version. */
      readonly version: number;
    }
  | { readonly kind: 'delete'; readonly path: string };

export interface OperationResult {
  readonly fault: number;
  /** The znode's version after a `setData`; 0 otherwise. */
  readonly version: number;
}

const ANY_VERSION = -1;
const ALL_PERMISSIONS = 31;
const STAT_VERSION_AT = 32;
const STAT_BYTES = 68;

export function encodeConnect(timeoutMs: number): Uint8Array {
  const writer = new ByteWriter();
  writer.uint32(0);
  writeLong(writer, 0);
  writer.uint32(timeoutMs);
  writeLong(writer, 0);
  writer.bytes(new Uint8Array(16));
  writer.uint8(0);
  return framed(writer);
}

/** @returns the session timeout in milliseconds; 0 if no session was opened */
export function decodeConnected(bytes: Uint8Array): number {
  const reader = new ByteReader(bytes);
  reader.uint32();
  return reader.uint32();
}

export function encodeAuth(user: string, password: string): Uint8Array {
  const writer = request(AUTH_XID, TYPES.auth);
  writer.uint32(0);
  writer.text('digest');
  writer.text(`${user}:${password}`);
  return framed(writer);
}

export const encodePing = (): Uint8Array => framed(request(PING_XID, TYPES.ping));
export const encodeClose = (xid: number): Uint8Array => framed(request(xid, TYPES.close));

export function encodeGetData(xid: number, path: string): Uint8Array {
  const writer = request(xid, TYPES.getData);
  writer.text(path);
  writer.uint8(0);
  return framed(writer);
}

/** @param isOwned restricts the created znodes to this user */
export function encodeMulti(
  xid: number,
  operations: readonly ZooKeeperOperation[],
  isOwned: boolean,
): Uint8Array {
  const writer = request(xid, TYPES.multi);
  for (const operation of operations) {
    writeMultiHeader(writer, TYPES[operation.kind], false);
    writer.text(operation.path);
    if (operation.kind === 'create') {
      writer.bytes(operation.bytes);
      writer.uint32(1);
      writer.uint32(ALL_PERMISSIONS);
      writer.text(isOwned ? 'auth' : 'world');
      writer.text(isOwned ? '' : 'anyone');
      writer.uint32(0);
    } else if (operation.kind === 'setData') {
      writer.bytes(operation.bytes);
      writer.uint32(operation.version);
    } else writer.uint32(operation.kind === 'check' ? operation.version : ANY_VERSION);
  }
  writeMultiHeader(writer, TYPES.error, true);
  return framed(writer);
}

export interface Reply {
  readonly xid: number;
  readonly fault: number;
  readonly body: ByteReader;
}

export function decodeReply(bytes: Uint8Array): Reply {
  const body = new ByteReader(bytes);
  const xid = readInt(body);
  body.uint32();
  body.uint32();
  return { xid, fault: readInt(body), body };
}

export function decodeData(body: ByteReader): {
  readonly bytes: Uint8Array;
  readonly version: number;
} {
  const bytes = body.bytes().slice();
  return { bytes, version: readStatVersion(body) };
}

/** One result per operation, in order. */
export function decodeMulti(body: ByteReader): OperationResult[] {
  const results: OperationResult[] = [];
  for (;;) {
    const type = readInt(body);
    const isLast = body.uint8() === 1;
    body.uint32();
    if (isLast) return results;
    if (type === TYPES.error) results.push({ fault: readInt(body), version: 0 });
    else if (type === TYPES.setData) results.push({ fault: 0, version: readStatVersion(body) });
    else {
      if (type === TYPES.create) body.text();
      results.push({ fault: 0, version: 0 });
    }
  }
}

function request(xid: number, type: number): ByteWriter {
  const writer = new ByteWriter();
  writer.uint32(xid);
  writer.uint32(type);
  return writer;
}

export function framed(content: ByteWriter): Uint8Array {
  const writer = new ByteWriter();
  writer.bytes(content.finish());
  return writer.finish();
}

export function writeMultiHeader(writer: ByteWriter, type: number, isLast: boolean): void {
  writer.uint32(type);
  writer.uint8(isLast ? 1 : 0);
  writer.uint32(-1);
}

/** Only zero is ever sent. */
function writeLong(writer: ByteWriter, value: 0): void {
  writer.uint32(value);
  writer.uint32(value);
}

const readInt = (reader: ByteReader): number => reader.uint32() | 0;

function readStatVersion(reader: ByteReader): number {
  for (let at = 0; at < STAT_VERSION_AT; at += 4) reader.uint32();
  const version = readInt(reader);
  for (let at = STAT_VERSION_AT + 4; at < STAT_BYTES; at += 4) reader.uint32();
  return version;
}
