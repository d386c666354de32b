/**
 * The snapshot file format: a JSON header line, then one line per record. The header has the record
 * count and a checksum of their lines, so a truncated or modified file is detected before use.
 */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import { revisionSchema } from '../../model/index.ts';
import type { Entry } from '../store/index.ts';
import { parseJson } from '../../base/runtime/json.ts';

const FORMAT = 'cachectl metadata snapshot';
const VERSION = 1;

const headSchema = z.strictObject({
  format: z.literal(FORMAT),
  version: z.literal(VERSION),
  clusterId: z.string(),
  revision: revisionSchema,
  createdAtMs: z.int().min(0),
  entryCount: z.int().min(0),
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
});

const entrySchema = z.strictObject({
  key: z.string(),
  value: z.string(),
  createRevision: revisionSchema,
  modRevision: revisionSchema,
});

export type SnapshotHead = Readonly<z.infer<typeof headSchema>>;

export interface Snapshot {
  readonly head: SnapshotHead;
  /** Sorted by key. */
  readonly entries: readonly Entry[];
}

export function encodeSnapshotFile(
  source: Pick<SnapshotHead, 'clusterId' | 'revision' | 'createdAtMs'>,
  entries: readonly Entry[],
): string {
  const body = entries.map((entry) => `${JSON.stringify(entry)}\n`).join('');
  const { clusterId, revision, createdAtMs } = source;
  const head: SnapshotHead = {
    format: FORMAT,
    version: VERSION,
    clusterId,
    revision,
    createdAtMs,
    entryCount: entries.length,
    sha256: sha256(body),
  };
  return `${JSON.stringify(head)}\n${body}`;
}

/** @returns the snapshot, or a message that says why it cannot be used */
export function decodeSnapshotFile(text: string): Snapshot | { readonly fault: string } {
  const end = text.indexOf('\n');
  const head = headSchema.safeParse(parseJson(text.slice(0, end < 0 ? undefined : end)));
  if (!head.success) return { fault: headFault(parseJson(text.slice(0, Math.max(0, end)))) };
  const body = text.slice(end + 1);
  if (sha256(body) !== head.data.sha256) {
    return { fault: 'it is truncated or modified: checksum mismatch' };
  }
  const lines = body.split('\n').slice(0, -1);
  const entries = lines.map((line) => entrySchema.parse(JSON.parse(line)));
  return { head: head.data, entries };
}

function headFault(head: unknown): string {
  if (typeof head !== 'object' || head === null || !('format' in head) || head.format !== FORMAT) {
    return 'it was not written by cachectl meta snapshot save';
  }
  const version = 'version' in head ? head.version : undefined;
  return version === VERSION
    ? 'its first line is damaged'
    : `it has version ${JSON.stringify(version)}, and this release supports version ${VERSION}`;
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
