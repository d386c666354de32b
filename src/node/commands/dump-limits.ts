/**
 * The guardrail `max-value-size` for `RESTORE`.
 *
 * Admission, also in a proxy, decodes only payloads that are small when decompressed. A large string
 * declares its length. The elements of other large values are checked while the node decodes them.
 */
import { isStringDump, measureDump, readDump, type DumpedEntry } from '../../base/rdb/index.ts';
import type { Call } from '../exec/call.ts';
import { Arguments } from '../request/request.ts';

export const PAYLOAD = 3;
/** Decoding this much takes a few milliseconds at most. */
const ADMISSION_BYTES_MAX = 128 * 1024;

function isDecodedAtAdmission({ bytes, starts, ends }: Arguments): boolean {
  const [start, end] = [starts[PAYLOAD], ends[PAYLOAD]];
  if (end - start > ADMISSION_BYTES_MAX) return false;
  return measureDump(bytes, start, end).bytes <= ADMISSION_BYTES_MAX;
}

export function longestIn(entries: readonly DumpedEntry[]): number {
  let longest = 0;
  for (const { content } of entries) {
    for (const { length } of content) longest = Math.max(longest, length);
  }
  return longest;
}

/** For admission. Returns 0 for a payload that `RESTORE` rejects, or checks by itself. */
export function longestValueOf(call: Call): number {
  const [start, end] = [call.starts[PAYLOAD], call.ends[PAYLOAD]];
  if (!isDecodedAtAdmission(call)) {
    return isStringDump(call.bytes[start]) ? measureDump(call.bytes, start, end).bytes : 0;
  }
  const restored = readDump(call.bytes, call.valueBytesMax, start, end);
  if (restored.kind === 'string') return restored.bytes.length;
  if (restored.kind === 'collection') return restored.parts.longest;
  return restored.kind === 'stream' ? longestIn(restored.stream.entries) : 0;
}

/** Takes the length of a decoded value, and returns the error reply if the guardrail refuses it. */
export type SizeCheck = (length: number) => string | undefined;

/** Undefined if there is no limit. The check counts one violation at most. */
export function sizeCheckOf(call: Call): SizeCheck | undefined {
  const { session, nowMs, command } = call;
  const rules = session.namespace?.rules?.requests;
  let lengthMax = rules?.valueBytesAllowed ?? Infinity;
  if (rules === undefined || command === undefined || lengthMax === Infinity) return undefined;
  return (length) => {
    if (length <= lengthMax) return undefined;
    lengthMax = Infinity;
    let refusal: string | undefined;
    const fail = (text: string): void => void (refusal = text);
    const kept = Object.assign(new Arguments().load(call.view()), { session, nowMs, fail });
    if (!isDecodedAtAdmission(kept)) rules.allowsDecoded(kept, command, length);
    return refusal;
  };
}
