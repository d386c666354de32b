/**
 * The peer protocol, framed as RESP. A peer sends messages only on connections that it opened, and
 * receives on those only the replies to its handshake and its pings.
 *
 *     RAFT.HELLO version-min version-max cluster from to store host port [proof]
 *         -REFUSED reason                  the connection is then closed
 *         [version, nonce, store]          messages may follow
 *     RAFT.MSG checksum+message            no reply
 *     RAFT.PING                            +PONG: everything sent so far has arrived
 *
 * The checksum is seeded with the handshake, the receiver's nonce and the message's sequence
 * number. This detects corrupted, dropped and replayed messages.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { crc32 } from 'node:zlib';

import type { Address, OutputBuffer } from '../base/runtime/index.ts';
import {
  encodeRequest,
  type Reply,
  replyText,
  writeArrayHeader,
  writeBulkText,
  writeInteger,
} from '../base/resp/index.ts';
import { readUint32 } from '../base/runtime/byte-codec.ts';
import type { Route } from './transport-codec.ts';
import { asClusterId, asPeerId } from './types.ts';

/** The versions of this protocol that this release speaks. */
export const VERSION_MIN = 1;
export const VERSION_MAX = 1;

export const HELLO = 'RAFT.HELLO';
export const MESSAGE = 'RAFT.MSG';
export const PING = 'RAFT.PING';
export const CHECKSUM_BYTES = 4;

const HELLO_ARGUMENTS = 9;
const STORE = /^[0-9a-f]{32}$/;
const IDENTIFIER = /^[A-Za-z0-9._:-]{1,128}$/;

export interface Hello extends Route {
  readonly versionMin: number;
  readonly versionMax: number;
  /** The id of the sender's disk, in hexadecimal. */
  readonly store: string;
  /** Where the sender can be reached. */
  readonly address: Address;
  /** Shows that the sender has the group's secret: see `proofOf`. */
  readonly proof?: string | undefined;
}

export interface Welcome {
  readonly version: number;
  readonly nonce: number;
}

export function writeHello(out: OutputBuffer, hello: Hello): void {
  const { versionMin, versionMax, cluster, from, to, store, address, proof } = hello;
  const numbers = [String(versionMin), String(versionMax)];
  const names = [cluster, from, to, store, address.host, String(address.port)];
  encodeRequest(out, [HELLO, ...numbers, ...names, ...(proof === undefined ? [] : [proof])]);
}

/** Does not reveal the secret, and is good only for this sender at this receiver. */
export function proofOf(secret: string, { cluster, from, to }: Route): string {
  return createHmac('sha256', secret).update(`${HELLO} ${cluster} ${from} ${to}`).digest('hex');
}

export function isProven(secret: string, hello: Hello): boolean {
  const [given, right] = [hello.proof ?? '', proofOf(secret, hello)].map((it) => Buffer.from(it));
  return given.length === right.length && timingSafeEqual(given, right);
}

/** @returns undefined if this is not a valid handshake of any version. */
export function parseHello(args: readonly string[]): Hello | undefined {
  // A later version may add arguments.
  if (args.length < HELLO_ARGUMENTS || args[0] !== HELLO) return undefined;
  const [, versionMin, versionMax, cluster, from, to, store, host, port] = args;
  const numbers = [versionMin, versionMax, port].map(Number);
  const areNumbers = numbers.every((number) => Number.isSafeInteger(number) && number >= 0);
  const areNames = [cluster, from, to].every((name) => IDENTIFIER.test(name));
  if (!areNumbers || !areNames || !STORE.test(store)) return undefined;
  return {
    versionMin: numbers[0],
    versionMax: numbers[1],
    cluster: asClusterId(cluster),
    from: asPeerId(from),
    to: asPeerId(to),
    store,
    address: { host, port: numbers[2] },
    proof: args.at(HELLO_ARGUMENTS),
  };
}

export function writeWelcome(out: OutputBuffer, { version, nonce }: Welcome, store: string): void {
  writeArrayHeader(out, 3);
  writeInteger(out, version);
  writeInteger(out, nonce);
  writeBulkText(out, store);
}

export function parseWelcome(reply: Reply): Welcome | undefined {
  if (!Array.isArray(reply)) return undefined;
  const elements: readonly Reply[] = reply;
  const [version, nonce] = elements;
  if (typeof version !== 'number' || typeof nonce !== 'number') return undefined;
  return { version, nonce };
}

/** `number` is the message's sequence number on the connection, from 0. */
export function writeMessage(
  out: OutputBuffer,
  nonce: number,
  number: number,
  message: Uint8Array,
): void {
  const framed = new Uint8Array(CHECKSUM_BYTES + message.length);
  const checksum = checksumOf(message, nonce, number);
  for (let at = 0; at < CHECKSUM_BYTES; at += 1) framed[at] = checksum >>> (24 - 8 * at);
  framed.set(message, CHECKSUM_BYTES);
  encodeRequest(out, [MESSAGE, framed]);
}

/** A view of the message in a frame; undefined if its checksum is wrong. */
export function unframed(
  framed: Uint8Array,
  nonce: number,
  number: number,
): Uint8Array | undefined {
  if (framed.length < CHECKSUM_BYTES) return undefined;
  const message = framed.subarray(CHECKSUM_BYTES);
  return readUint32(framed, 0) === checksumOf(message, nonce, number) ? message : undefined;
}

/**
 * The checksum seed of a connection. It includes the handshake, because nothing else would detect a
 * name that was corrupted in transit.
 */
export function connectionSeed({ cluster, from, to, store }: Hello, nonce: number): number {
  return crc32(`${cluster} ${from} ${to} ${store}`, nonce >>> 0);
}

function checksumOf(message: Uint8Array, nonce: number, number: number): number {
  return crc32(message, (nonce + number) >>> 0);
}

export function isPong(reply: Reply): boolean {
  return replyText(reply) === 'PONG';
}
