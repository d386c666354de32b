import { expect, test } from 'vitest';
import { OutputBuffer } from './ports.ts';

test('small appends after a large value do not copy it again', () => {
  const out = new OutputBuffer();
  const value = new Uint8Array(5_000_000).fill(7);
  out.append(value);
  const { bytes } = out;
  for (let follows = 0; follows < 1000; follows++) out.append(value, 0, 30);
  expect(out.bytes === bytes).toBe(true);
  expect(out.view().length).toBe(5_030_000);
});

test('short buffers that are in use at the same time keep their own bytes', () => {
  const buffers = Array.from({ length: 300 }, (_, at) => {
    const out = new OutputBuffer((at * 37) % 1100);
    out.append(new Uint8Array(out.bytes.length).fill(at));
    return out;
  });
  const garbled = buffers.filter((out, at) => out.view().some((byte) => byte !== at % 256));
  expect(garbled).toEqual([]);
});

test('borrowing buffers never share an array, whether it was cleared or left to a transport', () => {
  const buffers = [0, 1, 2].map(() => OutputBuffer.borrowing(256, 8192));
  const released: Array<{ view: Uint8Array; fill: number }> = [];
  const fills = [0, 0, 0];
  for (let step = 0; step < 400; step++) {
    const [at, fill] = [step % 3, step % 251];
    const out = buffers[at];
    expect(out.view().every((byte) => byte === fills[at])).toBe(true);
    if (step % 7 === 0) {
      released.push({ view: out.view(), fill: fills[at] });
      out.release();
    } else out.clear();
    out.append(new Uint8Array(Math.floor(20 * 1.4 ** ((step * 5) % 23))).fill(fill));
    fills[at] = fill;
  }
  expect(released.filter(({ view, fill }) => view.some((byte) => byte !== fill))).toEqual([]);
});
