/**
 * The file of a warm restart:
 *
 *     magic "CCTLWARM" | version u32 | frame ...
 *     frame: payload length u32 | its complement u32 | checksum u32 | payload
 *
 * Numbers are big-endian. The first frame is the head, as JSON. The others hold whole effects, as
 * in a full sync (`replication/effects.ts`), and an empty frame ends the file. Each checksum is a
 * CRC-32 that continues the one before, so a frame that is missing, misplaced or left from another
 * file is noticed.
 *
 * A change to effects or to the journal of collections that an earlier release would misread needs
 * a new version.
 */
import { crc32 } from 'node:zlib';
import { z } from 'zod';
import { functionLibrariesSchema, savedShardsSchema } from '../../model/index.ts';
import { viewOf } from '../../base/runtime/index.ts';

const MAGIC = Buffer.from('CCTLWARM');
const VERSION = 1;
export const PREAMBLE_BYTES = MAGIC.length + 4;
export const FRAME_HEADER_BYTES = 12;

const count = z.int().min(0);

const headSchema = z.object({
  /** By the wall clock: when the node stopped serving. */
  stoppedAtMs: count,
  memoryBytes: count,
  /** The keys of each database, including those that had expired and so were not saved. */
  spaces: z.array(z.object({ space: z.int(), keys: count })),
  /**
   * Of the tenant `default`. Only a standalone node loads them: a cluster has them in its metadata.
   */
  libraries: functionLibrariesSchema.readonly().default([]),
  /** Absent if a standalone node saved the file. */
  cluster: savedShardsSchema.extend({ unevictableBytes: count }).optional(),
});

export type Head = Readonly<z.infer<typeof headSchema>>;

export const keysOf = ({ spaces }: Head): number => spaces.reduce((all, { keys }) => all + keys, 0);

export function preamble(): Uint8Array {
  const bytes = new Uint8Array(PREAMBLE_BYTES);
  bytes.set(MAGIC);
  viewOf(bytes).setUint32(MAGIC.length, VERSION);
  return bytes;
}

/** Why a file with this preamble cannot be read, or undefined if it can. */
export function faultOfPreamble(bytes: Uint8Array): string | undefined {
  if (bytes.length < PREAMBLE_BYTES) return 'the file is truncated';
  if (!MAGIC.equals(bytes.subarray(0, MAGIC.length))) return 'the file has an unknown format';
  const version = viewOf(bytes).getUint32(MAGIC.length);
  if (version === VERSION) return undefined;
  return `the file has format version ${version}, and this release supports version ${VERSION}`;
}

export const encodeHead = (head: Head): Uint8Array => Buffer.from(JSON.stringify(head));

/** Undefined if the payload is not a valid head. */
export function decodeHead(payload: Uint8Array): Head | undefined {
  try {
    return headSchema.safeParse(JSON.parse(Buffer.from(payload).toString())).data;
  } catch {
    return undefined;
  }
}

/** Undefined if the header is corrupt, so that a wrong length is never allocated. */
export function payloadLengthOf(header: Uint8Array): number | undefined {
  const view = viewOf(header);
  return view.getInt32(0) === ~view.getInt32(4) ? view.getUint32(0) : undefined;
}

/** The checksums of one file, frame after frame. */
export class FrameChain {
  #checksum = 0;

  headerOf(payload: Uint8Array): Uint8Array {
    const header = new Uint8Array(FRAME_HEADER_BYTES);
    viewOf(header).setUint32(0, payload.length);
    viewOf(header).setInt32(4, ~payload.length);
    this.#checksum = crc32(header.subarray(0, 4), this.#checksum);
    // For an empty array zlib returns its initial value.
    if (payload.length > 0) this.#checksum = crc32(payload, this.#checksum);
    viewOf(header).setUint32(8, this.#checksum);
    return header;
  }

  isNext(header: Uint8Array, payload: Uint8Array): boolean {
    return Buffer.compare(header, this.headerOf(payload)) === 0;
  }
}
