import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Sandbox } from './sandbox.ts';

const key = fc.oneof(fc.integer({ min: -1, max: 70 }), fc.constantFrom(1.5, '"a"', '"b"', 'true'));
const edits = fc.array(fc.tuple(key, fc.constantFrom('nil', 'false', '1')), { maxLength: 40 });

test('scans of a table agree with its keys, whichever part holds them', () => {
  const limits = { memoryBytesMax: 16 * 1024 * 1024, onProgress: () => {} };
  const { lua } = new Sandbox(limits, () => ({}));
  const { heap } = lua;
  fc.assert(
    fc.property(fc.nat(66), edits, (length, changes) => {
      const keys = new Set<number | string>(Array.from({ length }, (_, at) => at + 1));
      for (const [name, value] of changes) keys[value === 'nil' ? 'delete' : 'add'](name);
      const stores = changes.map(([name, value]) => `t[${name}] = ${value}`).join(' ');
      const program = `local t = {} for i = 1, ${length} do t[i] = i end ${stores} return t`;
      lua.top = 0;
      expect(lua.load(Buffer.from(program), '@test') && lua.call(0, 1)).toBe(true);
      const table = lua.objectOf(-1);
      const items = Array.from({ length: heap.itemCountOf(table) }, (_, at) => at + 1);
      let sequenceLength = 0;
      while (keys.has(sequenceLength + 1)) sequenceLength++;
      expect(heap.entryCountOf(table)).toBe(keys.size);
      expect(heap.lastItemOf(table)).toBe(items.findLast((it) => keys.has(it)) ?? 0);
      expect(heap.sequenceLengthOf(table)).toBe(sequenceLength);
    }),
  );
});
