/** Grows a long buffer in steps: copying to fresh memory takes over a millisecond for each megabyte. */
import { OutputBuffer } from './ports.ts';
import { giveBytes, POOLED_BYTES_MAX } from './spare-bytes.ts';

export const GROWTH_STEP_BYTES = 256 * 1024;

/** More than work writes in one turn. Twice as much does not trigger a garbage collection by itself. */
export const SPARE_BYTES = 12 * 1024 * 1024;

/** Like `reserve`. What has been written must not change meanwhile. */
export function* reserveInSteps(out: OutputBuffer, count: number): Generator<undefined, void> {
  const { length } = out;
  if (length + count <= out.bytes.length) return;
  if (length <= GROWTH_STEP_BYTES) return out.reserve(count);
  const larger = new OutputBuffer(0);
  larger.bytesMax = out.bytesMax;
  // Pages that are never written cost nothing.
  larger.reserve(2 * (length + count));
  while (larger.length < out.length) {
    yield;
    const end = Math.min(out.length, larger.length + GROWTH_STEP_BYTES);
    larger.append(out.bytes, larger.length, end);
  }
  out.exchange(larger);
  out.isSized = false;
  if (larger.bytes.length > POOLED_BYTES_MAX) giveBytes(larger.bytes);
}
