/** How values become bytes, and which types come back. */
import { types } from 'node:util';
import { deserialize, serialize } from 'node:v8';
import { CachectlError } from '../model/errors.ts';
import { findUnsupported } from './json-fields.ts';
import { refuse } from './values.ts';

export interface Codec<Value> {
  encode(value: Value): Uint8Array | string;
  /** Throws if the bytes are invalid for this codec. The value is then reloaded. */
  decode(bytes: Uint8Array): Value;
}

/** A codec for any value type; the call that uses it determines the type. */
interface UntypedCodec {
  encode(value: unknown): Uint8Array | string;
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the place names the type
  decode<Value>(bytes: Uint8Array): Value;
}

/** Returns a codec of the given type, or of the type inferred from its use. */
interface CodecOfAny {
  (): UntypedCodec;
  <Value>(): Codec<Value>;
}

/**
 * The result shares no memory with the value.
 *
 * @throws the codec's error, or if it returns neither a string nor bytes
 */
export function encodeWith<Value>(codec: Codec<Value>, value: Value): Uint8Array | string {
  const encoded: unknown = codec.encode(value);
  if (typeof encoded === 'string') return encoded;
  if (types.isUint8Array(encoded)) return codec === v8 ? encoded : copyOf(encoded);
  throw refuse("the codec's output", encoded, 'text or a Uint8Array');
}

/** The result shares no memory with `encoded`, even if a custom codec returns views of its input. */
export function decodeCopy<Value>(codec: Codec<Value>, encoded: Uint8Array): Value {
  return codec.decode(BUILT_IN.has(codec) ? encoded : copyOf(encoded));
}

/** Describes what the codec has silently dropped or altered; undefined if no loss is known. */
export function lossOf(
  codec: Codec<unknown>,
  value: unknown,
  encoded: Uint8Array | string,
): string | undefined {
  if (typeof encoded === 'string' && !encoded.isWellFormed()) {
    return `UTF-8 replaces the lone surrogates of a string; ${USE_V8}`;
  }
  if (codec !== json) return undefined;
  // Searching the text is much cheaper than walking the value.
  const written = typeof encoded === 'string' ? encoded : Buffer.from(encoded);
  const mayBeLossy = written.includes('{}') || written.includes('{"0":');
  const field = mayBeLossy ? findUnsupported(value) : undefined;
  return field === undefined ? undefined : `${field}, which JSON does not preserve; ${USE_V8}`;
}

const USE_V8 = 'use codecs.v8()';

/** `Buffer.prototype.slice` returns a view. */
function copyOf(encoded: Uint8Array): Uint8Array {
  return Uint8Array.prototype.slice.call(encoded);
}

const decoder = new TextDecoder('utf-8', { fatal: true });
const textDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

function writtenBy<Written>(write: (value: unknown) => Written, value: unknown): Written {
  try {
    return write(value);
  } catch (cause) {
    const field = write === JSON.stringify ? findUnsupported(value, 'BigInt') : undefined;
    const thrown = cause instanceof Error ? cause.message : String(cause);
    const description =
      field === undefined ? thrown : `${field}, which JSON cannot represent; ${USE_V8}`;
    const hint = 'Store a value that the codec supports, or use another codec.';
    const message = `the value cannot be encoded: ${description}`;
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { cause, hint });
  }
}

const json: Codec<unknown> = {
  encode(value) {
    // Despite its type, it returns undefined for a function.
    const text: unknown = writtenBy(JSON.stringify, value);
    if (typeof text !== 'string') throw refuse('the value', value, 'representable as JSON');
    return text;
  },
  decode(encoded) {
    const value: unknown = JSON.parse(decoder.decode(encoded));
    return value;
  },
};

const v8: Codec<unknown> = {
  encode: (value) => writtenBy(serialize, value),
  decode(encoded) {
    // Typed arrays and buffers in the result are views of the input.
    const value: unknown = deserialize(copyOf(encoded));
    return value;
  },
};

const bytes: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: copyOf,
};

const text: Codec<string> = {
  encode: (value) => value,
  decode: (encoded) => textDecoder.decode(encoded),
};

const BUILT_IN: ReadonlySet<unknown> = new Set([json, v8, bytes, text]);

/** The built-in codecs. Each function always returns the same instance. */
export const codecs = Object.freeze({
  /** JSON: a `Date` becomes a string, and `undefined` properties are omitted. */
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the caller names the type
  json: (() => json) as CodecOfAny,
  /**
   * Supports what `structuredClone` does: dates, maps, sets, `BigInt` and bytes. Only Node.js can
   * read it.
   */
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the caller names the type
  v8: (() => v8) as CodecOfAny,
  bytes: () => bytes,
  text: () => text,
});

/** The type of a value after a JSON round trip. */
export type Jsonified<Value> = Value extends string | number | boolean | null | undefined
  ? Value
  : Value extends { toJSON(): infer Written }
    ? Jsonified<Written>
    : Value extends bigint | symbol | ((...args: never) => unknown)
      ? never
      : Value extends object
        ? { [Name in keyof Value]: Jsonified<Value[Name]> }
        : Value;
