/**
 * The extended header of a hash that has fields with a TTL:
 *
 *     common header (ROOT_BYTES) | earliest field expiry f64 | latest field expiry f64 |
 *     fields with a TTL u32
 *
 * It shows whether the hash is still visible and when to sweep it, without reading any field. The
 * latest expiry is Infinity while any field has no TTL.
 */
import { viewOf } from '../base/runtime/index.ts';
import { FLAGS_AT, ROOT_BYTES } from './record-sizes.ts';

/** Flag: the record has the extended header. */
export const IS_TIMED = 8;
export const TIMED_ROOT_BYTES = 40;
const NEXT_AT = ROOT_BYTES;
const END_AT = NEXT_AT + 8;
const COUNT_AT = END_AT + 8;

/** Locates records. The functions below accept only collection records. */
export interface RecordPlace {
  octets(ref: number): Uint8Array;
  valueStart(ref: number): number;
}

function isTimed(place: RecordPlace, ref: number): boolean {
  return (place.octets(ref)[place.valueStart(ref) + FLAGS_AT] & IS_TIMED) !== 0;
}

/** The earliest field expiry; Infinity if there is none. */
export function nextFieldMs(place: RecordPlace, ref: number): number {
  if (!isTimed(place, ref)) return Infinity;
  return viewOf(place.octets(ref)).getFloat64(place.valueStart(ref) + NEXT_AT, true);
}

/** The latest field expiry; Infinity if some field has no TTL. */
export function lastFieldMs(place: RecordPlace, ref: number): number {
  if (!isTimed(place, ref)) return Infinity;
  return viewOf(place.octets(ref)).getFloat64(place.valueStart(ref) + END_AT, true);
}

/** The number of fields with a TTL. Requires `IS_TIMED`. */
export function timedFields(place: RecordPlace, ref: number): number {
  return viewOf(place.octets(ref)).getUint32(place.valueStart(ref) + COUNT_AT, true);
}

export function putTimes(
  place: RecordPlace,
  ref: number,
  nextMs: number,
  lastMs: number,
  count: number,
): void {
  const view = viewOf(place.octets(ref));
  const at = place.valueStart(ref);
  view.setFloat64(at + NEXT_AT, nextMs, true);
  view.setFloat64(at + END_AT, lastMs, true);
  view.setUint32(at + COUNT_AT, count, true);
}
