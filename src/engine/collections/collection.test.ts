import { expect, test } from 'vitest';
import { Engine } from '../engine.ts';
import { sequence } from '../test-support.ts';

const KEY = Buffer.from('key');
const VALUE = Buffer.alloc(8);

test.each(['hash', 'set', 'sortedSet', 'list'] as const)(
  'misusing a %s cursor is caught',
  (type) => {
    const engine = new Engine({ memoryBytes: 1024 ** 2, random: sequence(3) });
    const { collections } = engine;
    const cursor = collections[type];
    const put = (): boolean => cursor.put(KEY, 0, KEY.length, VALUE, 0, type === 'set' ? 0 : 8);
    expect(() => cursor.begin()).toThrow('the cursor is not open');
    collections.create(engine.addDomain(0, 'lru'), KEY, 0, KEY.length, cursor);
    put();
    const ref = cursor.close();
    expect(put).toThrow('the collection is not being edited');
    expect(() => collections.stream.open(ref)).toThrow('the cursor has the wrong collection type');
  },
);
