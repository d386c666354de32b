/**
 * A stored value: the codec's bytes as they are, so that other clients can read them. Only where it
 * is compressed or has tags, or its first byte would say so, a head comes before:
 *
 *     0x01, flags, length of the tags' JSON (32 bits), that JSON, the codec's bytes
 *
 * An identity is written as one more tag, so earlier releases reload such a value, and never misuse it.
 *
 * Behind the last byte may be how long the value can be given past its time: see `grace-mark.ts`.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { GRACE_MARK_BYTES, markedGraceMs, markOf } from './grace-mark.ts';
import type { FillSettings } from './read-options.ts';

/** No text or JSON starts with this byte. */
const HEAD = 0x01;
const HEAD_BYTES = 6;
const COMPRESSED = 1;

/** Limit for the decompressed size. */
const UNPACKED_BYTES_MAX = 512 * 1024 * 1024;

/** Tags by name, each with its version when the value was loaded. */
export type TagVersions = Readonly<Record<string, string>>;

export type PackSettings = Pick<
  FillSettings,
  'compressAbove' | 'graceMs' | 'endsItself' | 'identity'
>;

interface Unpacked {
  readonly bytes: Uint8Array;
  readonly tags: TagVersions;
  readonly identity?: string;
}

const IDENTITY_TAG = '\0identity';

const NOTHING = new Uint8Array();
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true });

export function pack(
  encoded: Uint8Array | string,
  versions: TagVersions,
  { compressAbove, graceMs, endsItself, identity }: PackSettings,
): Uint8Array {
  const tags = identity === undefined ? versions : { ...versions, [IDENTITY_TAG]: identity };
  const bytes = typeof encoded === 'string' ? encoder.encode(encoded) : encoded;
  const hasTags = Object.keys(tags).length > 0;
  const isCompressed = bytes.length > compressAbove;
  // Decompression ignores trailing bytes too.
  const isMarked = graceMs > 0 && (endsItself || isCompressed);
  // A value that ends like a mark needs a real one, or `unpack` would remove its end.
  const mark = isMarked || markedGraceMs(bytes) !== undefined ? markOf(graceMs) : NOTHING;
  if (!hasTags && !isCompressed && bytes[0] !== HEAD) {
    return mark.length === 0 ? bytes : Buffer.concat([bytes, mark]);
  }
  const head = new Uint8Array(HEAD_BYTES);
  const names = encoder.encode(hasTags ? JSON.stringify(tags) : '');
  head[0] = HEAD;
  head[1] = isCompressed ? COMPRESSED : 0;
  new DataView(head.buffer).setUint32(2, names.length);
  return Buffer.concat([head, names, isCompressed ? deflateRawSync(bytes) : bytes, mark]);
}

/** @throws if the bytes are not a valid packed value */
export function unpack(packed: Uint8Array): Unpacked {
  const isMarked = markedGraceMs(packed) !== undefined;
  const stored = isMarked ? packed.subarray(0, -GRACE_MARK_BYTES) : packed;
  if (stored[0] !== HEAD) return { bytes: stored, tags: {} };
  if (stored.length < HEAD_BYTES) throw new RangeError("the value's header is truncated");
  const view = new DataView(stored.buffer, stored.byteOffset, stored.length);
  const bodyAt = HEAD_BYTES + view.getUint32(2);
  if (bodyAt > stored.length) throw new RangeError("the value's tags are truncated");
  const names = stored.subarray(HEAD_BYTES, bodyAt);
  const body = stored.subarray(bodyAt);
  const bytes =
    stored[1] === COMPRESSED ? inflateRawSync(body, { maxOutputLength: UNPACKED_BYTES_MAX }) : body;
  const all = names.length === 0 ? {} : readTags(JSON.parse(decoder.decode(names)));
  if (!Object.hasOwn(all, IDENTITY_TAG)) return { bytes, tags: all };
  const { [IDENTITY_TAG]: identity, ...tags } = all;
  return { bytes, tags, identity };
}

function readTags(tags: unknown): TagVersions {
  if (typeof tags !== 'object' || tags === null) throw new TypeError('the tags are not an object');
  return Object.fromEntries(Object.entries(tags).map(([name, version]) => [name, String(version)]));
}
