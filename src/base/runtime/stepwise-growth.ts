/** Grows a long buffer in steps: copying to fresh memory takes over a millisecond for each megabyte. */
import { OutputBuffer } from './ports.ts';
import { giveBytes, POOLED_BYTES_MAX } from './spare-bytes.ts';

export const GROWTH_STEP_BYTES = 256 * 1024;

/** Like `reserve`, for a buffer that does not borrow. Nothing may write to it meanwhile. */
export function* reserveInSteps(out: OutputBuffer, count: number): Generator<undefined, void> {
  const { bytes, length } = out;
  if (length + count <= bytes.length) return;
  if (length <= GROWTH_STEP_BYTES) return out.reserve(count);
  const larger = new OutputBuffer(0);
  // Pages that are never written cost nothing.
  larger.reserve(2 * (length + count));
  while (larger.length < length) {
    yield;
    larger.append(bytes, larger.length, Math.min(length, larger.length + GROWTH_STEP_BYTES));
  }
  out.exchange(larger);
  if (bytes.length > POOLED_BYTES_MAX) giveBytes(bytes);
}
