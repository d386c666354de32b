/** How many keys or elements a request would scan, for `max-scan`. Each command declares it. */
import type { Collection, Domain, Engine } from '../../engine/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { parseInteger } from '../request/numbers.ts';
import type { Arguments } from '../request/request.ts';
import type { RequestKeys } from '../request/request-keys.ts';

/** What is needed of a `Call`. */
interface Measured extends Arguments {
  readonly engine: Engine;
  readonly domain: Domain;
  out: OutputBuffer;
  failed: boolean;
  find(index: number): number;
}

export type Scans<Call> =
  /** All keys of the database. */
  | 'keyspace'
  /** All elements of the keys that it reads. */
  | 'sources'
  /** As many as its `COUNT` option says, of its key or of the database. */
  | 'cursor'
  /** As many as this function finds. It may reply with an error, which is discarded. */
  | ((call: Call) => number);

/** The output of a parser that only measures. Its errors are not counted. */
export const discarded = new OutputBuffer(256);

/** 0 for a request that will fail: its own error says more than a guardrail's. */
export function scanSize<Call extends Measured>(
  call: Call,
  scans: Scans<Call>,
  keys: RequestKeys,
): number {
  switch (scans) {
    case 'keyspace':
      return call.domain.items;
    case 'sources':
      return sizeOfSources(call, keys);
    case 'cursor':
      return keys.count > 0
        ? Math.min(elementCountOf(call, 1), countOption(call, 3))
        : Math.min(call.domain.items, countOption(call, 2));
    default:
      return silently(call, scans);
  }
}

/** The command's own parser measures the request, and may reply with an error while it does. */
function silently<Call extends Measured>(call: Call, measure: (call: Call) => number): number {
  const { out } = call;
  call.out = discarded;
  try {
    const size = measure(call);
    return call.failed ? 0 : size;
  } finally {
    discarded.clear();
    call.out = out;
    call.failed = false;
  }
}

function sizeOfSources(call: Measured, keys: RequestKeys): number {
  let size = 0;
  for (let key = 0; key < keys.count; key++) {
    if (keys.accessAt(key, call).reads) size += elementCountOf(call, keys.at(key));
  }
  return size;
}

/** The last `COUNT` among the options from `at` on; 0: there is no valid one. */
function countOption(call: Measured, at: number): number {
  let count = 0;
  for (let index = at; index + 1 < call.count; index++) {
    if (call.is(index, 'novalues')) continue;
    const isCount = call.is(index++, 'count');
    if (isCount) count = parseInteger(call.bytes, call.starts[index], call.ends[index]);
  }
  return count > 0 ? count : 0;
}

/** The number of elements of the key in this argument; 0 if it is not a collection. */
function elementCountOf(call: Measured, index: number): number {
  const { engine } = call;
  const ref = call.find(index);
  if (ref === 0 || !engine.arena.isCollection(ref)) return 0;
  const collection = engine.collections.of(engine.collections.typeOf(ref));
  collection.open(ref);
  return collection.count;
}

/** Opens the collection in this argument without counting a hit or a use; false if missing. */
export function openToMeasure(call: Measured, index: number, collection: Collection): boolean {
  const ref = call.find(index);
  if (ref === 0 || !call.engine.collections.isOfType(ref, collection.type)) return false;
  collection.open(ref);
  return true;
}
