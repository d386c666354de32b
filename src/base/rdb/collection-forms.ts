/** The encodings of hashes, sets, sorted sets and lists, by their type code. */
import {
  COMPLETE,
  readIntset,
  readListpack,
  readZiplist,
  readZipmap,
  type Unpack,
} from './packed-lists.ts';
import { Parts } from './parts.ts';
import { Span, type RdbReader } from './rdb-reader.ts';

export type CollectionName = 'hash' | 'timed hash' | 'set' | 'sorted set' | 'list';

/** Parts per element: a name, then any value or score, then any expiry time. */
export const PARTS_OF_ELEMENTS: Readonly<Record<CollectionName, number>> = {
  list: 1,
  set: 1,
  hash: 2,
  'sorted set': 2,
  'timed hash': 3,
};

type Field = 'string' | 'length' | 'eight bytes' | 'double text';

/** A value is a sequence of items: elements, or packed lists of them. */
export interface Form {
  readonly type: CollectionName;
  /** See `PARTS_OF_ELEMENTS`. */
  readonly partsOfElement: number;
  /** Whether the value starts with the earliest field expiry. */
  readonly hasEarliest: boolean;
  /** Whether the number of items precedes them; otherwise there is one. */
  readonly isCounted: boolean;
  readonly fields: readonly Field[];
  /** For forms with packed items: reads up to the item's string, and returns its reader if any. */
  readonly packingOf: ((reader: RdbReader) => Unpack | undefined) | undefined;
  /** Appends the parts of an item's elements; false if it is damaged. */
  read(reader: RdbReader, into: Parts, earliestMs: number): boolean;
}

/** Marks a quicklist node that is a plain element rather than a listpack. */
const PLAIN = 1;

const span = new Span();

function addOne(reader: RdbReader, into: Parts): boolean {
  if (!reader.locate(span)) return false;
  into.add(span.bytes, span.start, span.end);
  return true;
}

const addPair = (reader: RdbReader, into: Parts): boolean =>
  addOne(reader, into) && addOne(reader, into);

function addDeadline(into: Parts, deadlineMs: number): boolean {
  into.addInteger(deadlineMs);
  return !Number.isNaN(deadlineMs);
}

function addTextScore(reader: RdbReader, into: Parts): boolean {
  const text = reader.doubleText();
  if (text !== undefined) into.add(text, 0, text.length);
  return text !== undefined;
}

function addBinaryScore(reader: RdbReader, into: Parts): boolean {
  if (!reader.locateRaw(span, 8)) return false;
  into.add(span.bytes, span.start, span.end);
  into.hasBinaryScores = true;
  return true;
}

function formWith(
  type: CollectionName,
  { isCounted, fields, read }: Pick<Form, 'isCounted' | 'fields' | 'read'>,
): Form {
  const partsOfElement = PARTS_OF_ELEMENTS[type];
  return {
    type,
    partsOfElement,
    hasEarliest: false,
    isCounted,
    fields,
    read,
    packingOf: undefined,
  };
}

function counted(type: CollectionName, fields: readonly Field[], read: Form['read']): Form {
  return formWith(type, { isCounted: true, fields, read });
}

type PackingOf = NonNullable<Form['packingOf']>;

function ofPackedItems(
  type: CollectionName,
  isCounted: boolean,
  fields: readonly Field[],
  packingOf: PackingOf,
): Form {
  const read: Form['read'] = (reader, into) => {
    const unpack = packingOf(reader);
    if (unpack === undefined) return addOne(reader, into);
    return reader.locate(span) && unpack(span, into) === COMPLETE;
  };
  return { ...formWith(type, { isCounted, fields, read }), packingOf };
}

const packed = (type: CollectionName, unpack: Unpack): Form =>
  ofPackedItems(type, false, ['string'], () => unpack);

const quicklist = (fields: readonly Field[], packingOf: PackingOf): Form =>
  ofPackedItems('list', true, fields, packingOf);

/** Expiry times are relative to the earliest, plus one, or else absolute. 0 means none. */
const TIMED = counted('timed hash', ['length', 'string', 'string'], (reader, into, earliestMs) => {
  const after = reader.length();
  return addPair(reader, into) && addDeadline(into, after === 0 ? 0 : earliestMs + after - 1);
});

/** The expiry time follows the value; -1 means none. */
const TIMED_OF_VALKEY = counted(
  'timed hash',
  ['string', 'string', 'eight bytes'],
  (reader, into) => {
    if (!addPair(reader, into)) return false;
    const deadlineMs = reader.time();
    return addDeadline(into, deadlineMs === -1 ? 0 : deadlineMs);
  },
);

const FORMS: Readonly<Record<number, Form | undefined>> = {
  1: counted('list', ['string'], addOne),
  2: counted('set', ['string'], addOne),
  3: counted(
    'sorted set',
    ['string', 'double text'],
    (reader, into) => addOne(reader, into) && addTextScore(reader, into),
  ),
  4: counted('hash', ['string', 'string'], addPair),
  5: counted(
    'sorted set',
    ['string', 'eight bytes'],
    (reader, into) => addOne(reader, into) && addBinaryScore(reader, into),
  ),
  9: packed('hash', readZipmap),
  10: packed('list', readZiplist),
  11: packed('set', readIntset),
  12: packed('sorted set', readZiplist),
  13: packed('hash', readZiplist),
  14: quicklist(['string'], () => readZiplist),
  16: packed('hash', readListpack),
  17: packed('sorted set', readListpack),
  18: quicklist(['length', 'string'], (reader) =>
    reader.length() === PLAIN ? undefined : readListpack,
  ),
  20: packed('set', readListpack),
  // Written by release candidates of Redis 7.4.
  22: TIMED,
  23: packed('timed hash', readListpack),
  24: { ...TIMED, hasEarliest: true },
  25: { ...packed('timed hash', readListpack), hasEarliest: true },
};

/** From this code on, Redis and Valkey assign different meanings. */
export const VENDOR_CODE_MIN = 22;

export function formOf(code: number, isValkey: boolean): Form | undefined {
  if (!isValkey || code < VENDOR_CODE_MIN) return FORMS[code];
  return code === VENDOR_CODE_MIN ? TIMED_OF_VALKEY : undefined;
}

/** Moves to the end of a value without decoding it; false if it is damaged. */
export function skipCollection(reader: RdbReader, form: Form): boolean {
  if (form.hasEarliest && !reader.skip(8)) return false;
  const count = form.isCounted ? reader.length() : 1;
  for (let item = 0; item < count; item++) {
    for (const field of form.fields) if (!skipField(reader, field)) return false;
  }
  return !Number.isNaN(count);
}

export function skipField(reader: RdbReader, field: Field): boolean {
  switch (field) {
    case 'string':
      return reader.skipString();
    case 'length':
      return !Number.isNaN(reader.length());
    case 'eight bytes':
      return reader.skip(8);
    case 'double text':
      return reader.doubleText() !== undefined;
  }
}

/** Decodes a whole value into parts (see `PARTS_OF_ELEMENTS`); false if it is damaged. */
export function readCollection(reader: RdbReader, form: Form, into: Parts): boolean {
  const earliestMs = form.hasEarliest ? reader.time() : 1;
  const count = form.isCounted ? reader.length() : 1;
  let isSound = !Number.isNaN(earliestMs + count);
  for (let item = 0; isSound && item < count; item++) {
    isSound = readItem(reader, form, into, earliestMs);
  }
  span.release();
  return isSound;
}

/** Decodes the items up to this position; false if one is damaged. */
export function readItemsUntil(
  reader: RdbReader,
  form: Form,
  into: Parts,
  earliestMs: number,
  end: number,
): boolean {
  let isSound = true;
  while (isSound && reader.position < end) isSound = readItem(reader, form, into, earliestMs);
  span.release();
  return isSound;
}

function readItem(reader: RdbReader, form: Form, into: Parts, earliestMs: number): boolean {
  return form.read(reader, into, earliestMs) && into.count % form.partsOfElement === 0;
}

/**
 * Decodes a value in pieces of whole items, about `pieceBytes` each. Scores and expiry times are
 * text. A damaged value ends with undefined.
 */
export function* piecesOf(
  reader: RdbReader,
  form: Form,
  pieceBytes: number,
): Generator<Buffer[] | undefined, void> {
  const earliestMs = form.hasEarliest ? reader.time() : 1;
  let left = form.isCounted ? reader.length() : 1;
  let isSound = !Number.isNaN(earliestMs + left);
  do {
    const piece = new Parts();
    const until = reader.expandedBytes + pieceBytes;
    for (; isSound && left > 0 && reader.expandedBytes < until; left--) {
      isSound = readItem(reader, form, piece, earliestMs);
    }
    yield isSound ? piece.toBuffers() : undefined;
  } while (isSound && left > 0);
}
