/**
 * The libraries of `FUNCTION LOAD`. A cluster keeps those of each tenant in one metadata record,
 * and sends it to all nodes and proxies. In code and descriptions each character is a byte.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { nameSchema } from './id-schemas.ts';

/** For the libraries of one tenant, as `bytesOfLibraries` counts. */
export const TENANT_LIBRARY_BYTES_MAX = 2 * 1024 * 1024;
/** For those of all tenants: each node and meta peer holds them. */
export const CLUSTER_LIBRARY_BYTES_MAX = 32 * 1024 * 1024;

const functionSchema = z.strictObject({
  name: z.string(),
  description: z.string().nullable(),
  flags: z.array(z.string()),
});

const librarySchema = z.strictObject({
  name: z.string(),
  code: z.string(),
  /** What the code registers, so that a node can list and find functions without running it. */
  functions: z.array(functionSchema),
});

export const functionLibrariesSchema = z.array(librarySchema);

export const functionsRecordSchema = z.strictObject({
  tenant: nameSchema,
  /** The tenant's number, which a later tenant of the same name does not get. */
  number: z.int().min(0),
  digest: z.string(),
  bytes: z.int().min(0),
  libraries: functionLibrariesSchema,
});

/** Replaces a tenant's libraries, if their digest is still `before`. */
export const functionsCallSchema = functionsRecordSchema
  .pick({ tenant: true, number: true, libraries: true })
  .extend({ before: z.string() });

/**
 * `isStored` is false if the libraries had changed. The node has then been sent the current ones.
 */
export const functionsAnswerSchema = z.strictObject({ isStored: z.boolean() });

export const functionsPushSchema = z.strictObject({
  /** Whether the tenants that are not listed have no libraries. */
  isWhole: z.boolean(),
  records: z.array(functionsRecordSchema),
  /** The numbers of the tenants that no longer have any. */
  removed: z.array(z.int().min(0)),
  /** Of the libraries of all tenants after this push. Heartbeats repeat it. */
  digest: z.string(),
});

export type LibraryFunction = Readonly<z.infer<typeof functionSchema>>;
export type FunctionLibrary = Readonly<z.infer<typeof librarySchema>>;
export type FunctionsRecord = Readonly<z.infer<typeof functionsRecordSchema>>;
export type FunctionsCall = Readonly<z.infer<typeof functionsCallSchema>>;
export type FunctionsAnswer = Readonly<z.infer<typeof functionsAnswerSchema>>;

/** The size as stored: a little more than that of the code. */
export function bytesOfLibraries(libraries: readonly FunctionLibrary[]): number {
  const punctuationBytes = 1 + Math.max(1, libraries.length);
  return libraries.reduce((sum, library) => sum + bytesOfLibrary(library), punctuationBytes);
}

/** Cached, since each change measures all of a tenant's libraries. */
const sizes = new WeakMap<FunctionLibrary, number>();

function bytesOfLibrary(library: FunctionLibrary): number {
  const bytes = sizes.get(library) ?? Buffer.byteLength(JSON.stringify(library));
  sizes.set(library, bytes);
  return bytes;
}

/** Empty if there are none. */
export function digestOfLibraries(libraries: readonly FunctionLibrary[]): string {
  return libraries.length === 0
    ? ''
    : hash('sha256', JSON.stringify(libraries.map(({ code }) => code)));
}

/** Empty if there are none. */
export function digestOfFunctionRecords(records: Iterable<FunctionsRecord>): string {
  const lines = Array.from(records, ({ number, digest }) => `${number} ${digest}`).toSorted();
  return lines.length === 0 ? '' : hash('sha256', lines.join('\n'));
}
