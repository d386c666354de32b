/** Decodes, validates and compares cached values. */
import { type Codec, decodeCopy } from '../codecs.ts';
import { unpack } from './packing.ts';
import type { StandardSchema } from './read-options.ts';

/** @throws if the bytes do not decode, or the value fails the schema */
export async function decodeWith(
  codec: Codec<unknown>,
  schema: StandardSchema | undefined,
  bytes: Uint8Array,
): Promise<unknown> {
  const value = await decodeCopy(codec, bytes);
  if (schema === undefined) return value;
  const result: unknown = await schema['~standard'].validate(value);
  if (typeof result !== 'object' || result === null) throw new TypeError('invalid schema result');
  if ('issues' in result && result.issues !== undefined) {
    throw new TypeError('the value does not satisfy its schema', { cause: result.issues });
  }
  return 'value' in result ? result.value : value;
}

/** Whether a stored value contains exactly these encoded bytes. */
export function isStoredAs(packed: Uint8Array, encoded: Uint8Array): boolean {
  try {
    return Buffer.from(encoded).equals(unpack(packed).bytes);
  } catch {
    return false;
  }
}
