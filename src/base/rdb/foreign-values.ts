/** Skips values that a node cannot store: module values, and the arrays of Redis 8.8. */
import type { RdbReader } from './rdb-reader.ts';

export const MODULE_CODE = 7;
export const ARRAY_CODE = 28;
/** Precedes the type code of a key to which modules have attached metadata. */
export const KEY_METADATA = 243;

const NAME_CHARACTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const NAME_LENGTH = 9;
const FIELD = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;
const ELEMENT = { string: 0, integer: 1, double: 2, shortString: 3 } as const;

/** Returns the name of the module's type; undefined if the value is damaged. */
export function skipModuleValue(reader: RdbReader): string | undefined {
  const id = reader.bigLength();
  if (id === undefined || !skipModuleFields(reader)) return undefined;
  // Six bits for each character, from the top.
  const characterAt = (at: number) => NAME_CHARACTERS[Number((id >> BigInt(58 - 6 * at)) & 63n)];
  return Array.from({ length: NAME_LENGTH }, (_, at) => characterAt(at)).join('');
}

function skipModuleFields(reader: RdbReader): boolean {
  for (let tag = reader.length(); tag !== FIELD.end; tag = reader.length()) {
    let isSound = false;
    if (tag === FIELD.signed || tag === FIELD.unsigned) isSound = !Number.isNaN(reader.length());
    else if (tag === FIELD.float) isSound = reader.skip(4);
    else if (tag === FIELD.double) isSound = reader.skip(8);
    else if (tag === FIELD.string) isSound = reader.skipString();
    if (!isSound) return false;
  }
  return true;
}

export function skipKeyMetadata(reader: RdbReader): boolean {
  for (let left = reader.length(); left !== 0; left--) {
    if (Number.isNaN(left) || !reader.skip(4) || !skipModuleFields(reader)) return false;
  }
  return true;
}

/** A count, an optional insert cursor, and for each element an index, a tag and a value. */
export function skipArray(reader: RdbReader): boolean {
  const count = reader.length();
  const hasCursor = reader.length();
  if (Number.isNaN(count + hasCursor + (hasCursor === 1 ? reader.length() : 0))) return false;
  for (let element = 0; element < count; element++) {
    if (Number.isNaN(reader.length())) return false;
    const tag = reader.length();
    const isString = tag === ELEMENT.string || tag === ELEMENT.shortString;
    const isNumber = tag === ELEMENT.integer || tag === ELEMENT.double;
    if (!(isString ? reader.skipString() : isNumber && reader.skip(8))) return false;
  }
  return true;
}
