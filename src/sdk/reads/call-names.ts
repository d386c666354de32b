/**
 * The keys of wrapped calls. Applications delete them by name, `NAME:JSON`, so that is the key wherever
 * JSON has the arguments' contents.
 *
 * JSON drops their types: a `Date` looks like its string, and an instance like a plain object. The
 * stored value therefore has an identity, which only a call with the same types accepts. Release 0.2.0
 * put the types into the key instead. Its entries are still read, unless the call has been deleted by
 * name since. A name does not tell the types, so a deletion leaves a marker for the reader.
 */
import { createHash } from 'node:crypto';
import { slotOfKey } from '../../model/slots.ts';
import { KIND, TIMESTAMP } from './arguments-key.ts';

export interface CallName {
  readonly key: string;
  /** Undefined if the key says all about the arguments. */
  readonly typed?: { readonly identity: string; readonly formerKey: string };
}

/** How `KIND` looks in JSON. */
const MARK = JSON.stringify(KIND);
/** A string value: not the name of a property, nor a part of a longer string. */
const TIMESTAMP_VALUE = new RegExp(`(?<=[[,:])("${TIMESTAMP.source}")(?=[\\],}])`);
/** Each may have been a `Date` or a string. Beyond this many, all are taken for strings. */
const TIMESTAMPS_MIXED_MAX = 4;
/** Calls share this many markers. One that is set for another call costs a load, once. */
const MARKERS = 256;
/** An entry of 0.2.0 that lives longer could outlast its marker, and is not used. */
export const MARKER_TTL_MS = 30 * 24 * 3600 * 1000;

/** @param json the arguments, from `jsonOf` */
export function callNameOf(prefix: string, json: string): CallName {
  const formerKey = `${prefix}:${json}`;
  if (!json.includes(MARK)) return { key: formerKey };
  const key = `${prefix}:${JSON.stringify(withoutTypes(JSON.parse(json)))}`;
  if (key === formerKey) return { key };
  const identity = createHash('sha256').update(json).digest('base64url').slice(0, 22);
  return { key, typed: { identity, formerKey } };
}

function withoutTypes(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutTypes);
  if (typeof value !== 'object' || value === null) return value;
  const kind: unknown = Reflect.get(value, KIND);
  if (kind === 'string') return Reflect.get(value, 'value');
  if (kind === 'toJSON') return withoutTypes(Reflect.get(value, 'json'));
  if (kind === 'class') return withoutTypes(Reflect.get(value, 'fields'));
  if (kind === 'Object') return value;
  return Object.fromEntries(Object.entries(value).map(([name, it]) => [name, withoutTypes(it)]));
}

const isCallName = (key: string): boolean => key.endsWith(']') && key.includes(':[');

/** The key that marks the deletion of this one, or undefined if it cannot be a wrapped call's. */
export function deletionMarkerOf(key: string): string | undefined {
  if (!isCallName(key)) return undefined;
  // Without the braces of a hash tag, so that the whole name counts.
  const bytes = Buffer.from(key.replaceAll('{', '('));
  return `cachectl:deleted:${slotOfKey(bytes, 0, bytes.length) % MARKERS}`;
}

/** The keys that 0.2.0 may have used for the call with this key. Only those of strings can be known. */
export function formerKeysOf(key: string): string[] {
  if (!isCallName(key)) return [];
  // The timestamps are at the odd indexes.
  const parts = key.split(TIMESTAMP_VALUE);
  if (parts.length === 1) return [];
  const isMixed = parts.length >> 1 <= TIMESTAMPS_MIXED_MAX;
  let keys = [''];
  for (const [index, part] of parts.entries()) {
    const typed = `{${MARK}:"string","value":${part}}`;
    const forms = index % 2 === 0 ? [part] : isMixed ? [part, typed] : [typed];
    keys = keys.flatMap((start) => forms.map((form) => start + form));
  }
  return keys.filter((former) => former !== key);
}
