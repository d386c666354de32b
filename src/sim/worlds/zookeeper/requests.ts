/** The server's side of `src/meta/external/zookeeper-codec.ts`: requests in, replies out. */
import {
  FAULTS,
  TYPES,
  type ZooKeeperOperation,
  framed,
  writeMultiHeader,
} from '../../../meta/external/zookeeper-codec.ts';
import { ByteReader, ByteWriter } from '../../../base/runtime/byte-codec.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { Outcome } from './data.ts';

export type Request =
  | { readonly kind: 'read'; readonly xid: number; readonly path: string }
  | {
      readonly kind: 'transaction';
      readonly xid: number;
      readonly operations: readonly ZooKeeperOperation[];
    }
  /** Pings, and the end of a session. */
  | { readonly kind: 'other'; readonly xid: number };

export function decodeRequest(frame: Uint8Array): Request {
  const reader = new ByteReader(frame);
  const xid = reader.uint32() | 0;
  const type = reader.uint32() | 0;
  if (type === TYPES.getData) return { kind: 'read', xid, path: reader.text() };
  if (type !== TYPES.multi) return { kind: 'other', xid };
  const operations: ZooKeeperOperation[] = [];
  for (;;) {
    const kind = reader.uint32() | 0;
    const isLast = reader.uint8() === 1;
    reader.uint32();
    if (isLast) return { kind: 'transaction', xid, operations };
    operations.push(decodeOperation(kind, reader));
  }
}

function decodeOperation(type: number, reader: ByteReader): ZooKeeperOperation {
  const path = reader.text();
  if (type === TYPES.create) {
    const bytes = reader.bytes().slice();
    for (let left = reader.uint32(); left > 0; left--) {
      reader.uint32();
      reader.text();
      reader.text();
    }
    reader.uint32();
    return { kind: 'create', path, bytes };
  }
  if (type === TYPES.setData) {
    const bytes = reader.bytes().slice();
    return { kind: 'setData', path, bytes, version: reader.uint32() | 0 };
  }
  const version = reader.uint32() | 0;
  if (type === TYPES.delete) return { kind: 'delete', path };
  invariant(type === TYPES.check, 'a transaction has an unknown operation');
  return { kind: 'check', path, version };
}

/** The reply that opens a session with the given timeout. */
export function encodeSession(timeoutMs: number): Uint8Array {
  const writer = new ByteWriter();
  writer.uint32(0);
  writer.uint32(timeoutMs);
  writer.uint53(1);
  writer.bytes(new Uint8Array(16));
  writer.uint8(0);
  return framed(writer);
}

export function encodeReply(
  xid: number,
  fault: number,
  write: (writer: ByteWriter) => void = () => undefined,
): Uint8Array {
  const writer = new ByteWriter();
  writer.uint32(xid);
  writer.uint53(0);
  writer.uint32(fault);
  write(writer);
  return framed(writer);
}

export function writeNode(writer: ByteWriter, bytes: Uint8Array, version: number): void {
  writer.bytes(bytes);
  writeStat(writer, version);
}

export function writeOutcomes(
  writer: ByteWriter,
  operations: readonly ZooKeeperOperation[],
  outcomes: readonly Outcome[],
): void {
  const isDone = outcomes.every(({ fault }) => fault === FAULTS.none);
  for (const [index, { kind, path }] of operations.entries()) {
    const { fault, version } = outcomes[index];
    writeMultiHeader(writer, isDone ? TYPES[kind] : TYPES.error, false);
    if (!isDone) writer.uint32(fault);
    else if (kind === 'create') writer.text(path);
    else if (kind === 'setData') writeStat(writer, version);
  }
  writeMultiHeader(writer, TYPES.error, true);
}

/** A `Stat` of 68 bytes, of which cachectl reads only the version. */
function writeStat(writer: ByteWriter, version: number): void {
  for (let number = 0; number < 17; number++) writer.uint32(number === 8 ? version : 0);
}
