import { existsSync, readFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { expect, it } from 'vitest';
import { pages } from './pages.ts';
import { native } from './native-calls.ts';

const MIB = 1024 ** 2;
const hasMadvise = builtinModules.includes('node:ffi') && process.platform === 'linux';
const hasHugePages = hasMadvise && existsSync('/sys/kernel/mm/transparent_hugepage/enabled');

/** The parts of a buffer for which huge pages were requested, as offsets. */
function advisedIn(buffer: ArrayBuffer): number[][] {
  const base = Number(native().ffi.getRawPointer(buffer));
  const mappings = readFileSync('/proc/self/smaps', 'utf8').split(/^(?=[\da-f]+-)/m);
  return mappings
    .filter((mapping) => /^VmFlags:.* hg\b/m.test(mapping))
    .map((mapping) => mapping.split(/[- ]/, 2).map((hex) => Number.parseInt(hex, 16) - base))
    .filter(([start, end]) => end > 0 && start < buffer.byteLength);
}

it.runIf(hasHugePages)(
  'marks only whole huge pages of the filled part, and changes no byte',
  () => {
    // A resizable buffer has a new mapping. Memory from `malloc` may keep an earlier test's advice.
    const buffer = new ArrayBuffer(64 * MIB, { maxByteLength: 64 * MIB });
    expect(advisedIn(buffer)).toEqual([]);
    const written = Buffer.from(buffer, 0, 9 * MIB).fill(7);
    pages.filled(buffer, written.length);
    const [[start, end], ...others] = advisedIn(buffer);
    expect(others).toEqual([]);
    expect(start).toBeGreaterThanOrEqual(0);
    expect(end).toBeLessThanOrEqual(written.length);
    expect(end - start).toBeGreaterThanOrEqual(6 * MIB);
    expect(written.equals(Buffer.alloc(written.length, 7))).toBe(true);
  },
);

it.runIf(hasMadvise)('releases only whole pages between the offsets', () => {
  const bytes = Buffer.alloc(8 * MIB, 7);
  const [from, to] = [MIB + 1, 3 * MIB - 1];
  pages.release?.(bytes.buffer, from, to);
  expect(bytes.indexOf(0)).toBeGreaterThanOrEqual(from);
  expect(bytes.lastIndexOf(0)).toBeLessThan(to);
  expect(bytes[2 * MIB]).toBe(0);
});
