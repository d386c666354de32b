/**
 * Unseeded 64-bit XXH3, the digest by which newer Redis commands compare values.
 *
 * The available libraries are WebAssembly with asynchronous initialization, which the synchronous
 * cores cannot use.
 *
 * Reference: "xxHash fast digest algorithm", section XXH3.
 */
import { viewOf } from '../../../base/runtime/index.ts';
import { sumsOfStripes } from './xxh3-stripes.ts';

const SECRET = Buffer.from(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
    'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
    'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
    '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
  'hex',
);
const secret = (at: number): bigint => viewOf(SECRET).getBigUint64(at, true);

const P32 = [0x9e3779b1n, 0x85ebca77n, 0xc2b2ae3dn] as const;
const P64 = [
  ...[0x9e3779b185ebca87n, 0xc2b2ae3d27d4eb4fn, 0x165667b19e3779f9n],
  ...[0x85ebca77c2b2ae63n, 0x27d4eb2f165667c5n],
] as const;
const MIX = 0x9fb21c651e98df25n;
const LAST_MIX = 0x165667919e3779f9n;

const u64 = (value: bigint): bigint => BigInt.asUintN(64, value);
const rotated = (value: bigint, bits: bigint): bigint =>
  u64((value << bits) | (value >> (64n - bits)));

function folded(one: bigint, other: bigint): bigint {
  const product = u64(one) * u64(other);
  return u64(product) ^ (product >> 64n);
}

function finish(hash: bigint): bigint {
  const mixed = u64((u64(hash) ^ (u64(hash) >> 37n)) * LAST_MIX);
  return mixed ^ (mixed >> 32n);
}

function finishShort(hash: bigint): bigint {
  let mixed = u64((hash ^ (hash >> 33n)) * P64[1]);
  mixed = u64((mixed ^ (mixed >> 29n)) * P64[2]);
  return mixed ^ (mixed >> 32n);
}

/** 16 lower-case hex digits for `bytes[start, end)`. */
export function xxh3(bytes: Uint8Array, start = 0, end = bytes.length): string {
  const input = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
  return hashOf(input).toString(16).padStart(16, '0');
}

function hashOf(input: Buffer): bigint {
  const { length } = input;
  if (length > 240) return hashLong(input);
  if (length > 128) return hashMedium(viewOf(input), length);
  if (length > 16) return hashPairs(viewOf(input), length);
  if (length > 8) {
    const low = input.readBigUInt64LE(0) ^ secret(24) ^ secret(32);
    const high = input.readBigUInt64LE(length - 8) ^ secret(40) ^ secret(48);
    const swapped = Buffer.alloc(8);
    swapped.writeBigUInt64BE(low);
    return finish(BigInt(length) + swapped.readBigUInt64LE() + high + folded(low, high));
  }
  if (length > 3) {
    const first = BigInt(input.readUInt32LE(0));
    const last = BigInt(input.readUInt32LE(length - 4));
    let hash = (last + (first << 32n)) ^ secret(8) ^ secret(16);
    hash = u64((hash ^ rotated(hash, 49n) ^ rotated(hash, 24n)) * MIX);
    hash = u64((hash ^ ((hash >> 35n) + BigInt(length))) * MIX);
    return hash ^ (hash >> 28n);
  }
  if (length === 0) return finishShort(secret(56) ^ secret(64));
  const combined =
    input[0] * 2 ** 16 + input[length >> 1] * 2 ** 24 + input[length - 1] + length * 2 ** 8;
  const flip = (SECRET.readUInt32LE(0) ^ SECRET.readUInt32LE(4)) >>> 0;
  return finishShort(BigInt(combined) ^ BigInt(flip));
}

function pairOf(input: DataView, at: number, secretAt: number): bigint {
  return folded(
    input.getBigUint64(at, true) ^ secret(secretAt),
    input.getBigUint64(at + 8, true) ^ secret(secretAt + 8),
  );
}

/** 17 to 128 bytes: from both ends to the middle. */
function hashPairs(input: DataView, length: number): bigint {
  let hash = BigInt(length) * P64[0];
  for (let pair = (length - 1) >> 5; pair >= 0; pair--) {
    hash += pairOf(input, pair * 16, pair * 32);
    hash += pairOf(input, length - 16 * (pair + 1), pair * 32 + 16);
  }
  return finish(hash);
}

/** 129 to 240 bytes. */
function hashMedium(input: DataView, length: number): bigint {
  let hash = BigInt(length) * P64[0];
  for (let part = 0; part < 8; part++) hash += pairOf(input, part * 16, part * 16);
  hash = finish(hash);
  for (let part = 8; part < length >> 4; part++) hash += pairOf(input, part * 16, part * 16 - 125);
  return finish(hash + pairOf(input, length - 16, 119));
}

const FIRST_SUMS = new Uint8Array(
  BigUint64Array.of(P32[2], P64[0], P64[1], P64[2], P64[3], P32[1], P64[4], P32[0]).buffer,
);

function hashLong(input: Buffer): bigint {
  const sums = sumsOfStripes(input, FIRST_SUMS, SECRET);
  let hash = BigInt(input.length) * P64[0];
  for (let at = 0; at < FIRST_SUMS.length; at += 16) hash += pairOf(sums, at, 11 + at);
  return finish(hash);
}
