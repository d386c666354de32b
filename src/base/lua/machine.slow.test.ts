import { expect, test } from 'vitest';
import { LuaMachine } from './machine.ts';
import { Sandbox } from './sandbox.ts';

const MIB = 1024 * 1024;

test('a VM starts with little memory and grows on demand up to its limit', () => {
  const lua = new LuaMachine({ memoryBytesMax: 64 * MIB, onProgress: () => undefined });
  const run = (program: string): boolean =>
    lua.load(Buffer.from(program), '@test') && lua.call(0, 1);
  expect(lua.memoryBytes).toBeLessThan(6 * MIB);
  expect(run(`return #string.rep('x', ${10 * MIB})`)).toBe(true);
  expect(lua.number(-1)).toBe(10 * MIB);
  expect(lua.memoryBytes).toBeGreaterThan(10 * MIB);
  expect(run(`return #string.rep('x', ${40 * MIB})`)).toBe(false);
  expect(lua.memoryBytes).toBeLessThanOrEqual(64 * MIB);
  expect(lua.isSpent).toBe(true);
});

test('a program can call hundreds of host functions', () => {
  const lua = new LuaMachine({ memoryBytesMax: 32 * MIB, onProgress: () => undefined });
  const names = Array.from({ length: 200 }, (_, number) => `f${number}`);
  for (const [number, name] of names.entries()) {
    lua.pushFunction(() => {
      lua.pushNumber(number);
      return 1;
    });
    lua.setGlobal(name);
  }
  const sum = names.map((name) => `${name}()`).join(' + ');
  expect(lua.load(Buffer.from(`return ${sum}`), '@test') && lua.call(0, 1)).toBe(true);
  expect(lua.number(-1)).toBe((200 * 199) / 2);
});

/** Counts the time checks in a program that repeats `call` for `rounds` iterations. */
function looksIn(rounds: number, call: string): number {
  let checks = 0;
  const { lua } = new Sandbox({ memoryBytesMax: 64 * MIB, onProgress: () => checks++ }, () => ({}));
  const program = `local text, packed = ... for _ = 1, ${rounds} do pcall(${call}) end`;
  expect(lua.load(Buffer.from(program), '@test')).toBe(true);
  lua.pushBytes(Buffer.alloc(10 * MIB, 'z'));
  lua.pushText(`\xdb\0\xa0\0\0${'z'.repeat(10 * MIB)}`);
  checks = 0;
  expect(lua.call(2, 0)).toBe(true);
  return checks;
}

test.each(['cmsgpack.unpack, packed', 'tonumber, text, 16', 'cmsgpack.unpack_limit, packed, 0'])(
  'each copy of a long string triggers a time check: %s',
  (call) => {
    expect(looksIn(10, call)).toBeGreaterThanOrEqual(10);
  },
);

test.each(['cmsgpack.unpack_one, text, 5', 'struct.unpack, "c3", text, 5'])(
  'reading part of a long string is charged only for that part: %s',
  (call) => {
    expect(looksIn(100, call)).toBeLessThanOrEqual(2);
  },
);

const LONG = ['a', 'b'].map((letter) => letter.repeat(3 * MIB));

test.each([
  ['struct', `struct.unpack('ssb', ...)`, `${LONG[0]}\0${LONG[1]}\0\x07`],
  [
    'cmsgpack',
    'unpack((select(2, cmsgpack.unpack_one(...))))',
    `\x93${LONG.map((text) => `\xdb\0\x30\0\0${text}`).join('')}\x07`,
  ],
])('%s unpacks a string correctly while memory grows', (_, call, packed) => {
  const { lua } = new Sandbox(
    { memoryBytesMax: 64 * MIB, onProgress: () => undefined },
    () => ({}),
  );
  const program = `local a, b, c = ${call} return table.concat({#a, a:sub(-1), #b, b:sub(-1), c}, ' ')`;
  expect(lua.load(Buffer.from(program), '@test')).toBe(true);
  lua.pushText(packed);
  const bytesBefore = lua.memoryBytes;
  expect(lua.call(1, 1)).toBe(true);
  expect(lua.memoryBytes).toBeGreaterThan(bytesBefore + 3 * MIB);
  expect(lua.text(-1)).toBe(`${3 * MIB} a ${3 * MIB} b 7`);
});

test.each([
  [50_000, 500_000],
  [100_000, 200_000],
  [30_000, 2_000_000],
  [100_000, 2_000_000],
  [200_000, 1_000_000],
  [200_000, 2_000_000],
  [400_000, 200_000],
])(
  'beside %i small objects, strings of %i bytes that are garbage do not fill the memory',
  (count, bytes) => {
    const { lua } = new Sandbox({ memoryBytesMax: 64 * MIB, onProgress: () => {} }, () => ({}));
    const program = `local kept, text = {}, ...
    for i = 1, ${count} do kept[i] = {i} end
    for i = 1, ${Math.ceil((200 * MIB) / bytes)} do local copy = text .. i end
    return #kept`;
    expect(lua.load(Buffer.from(program), '@test')).toBe(true);
    lua.pushBytes(Buffer.alloc(bytes, 'z'));
    expect(lua.call(1, 1)).toBe(true);
    expect(lua.number(-1)).toBe(count);
  },
);

test('a program neither sees nor pays for a hurried collector if its objects are small', () => {
  const checksIn = (memoryBytesMax: number): number => {
    let checks = 0;
    const { lua } = new Sandbox({ memoryBytesMax, onProgress: () => checks++ }, () => ({}));
    const program = `collectgarbage('setpause', 100)
      local kept = {} for i = 1, 450000 do kept[i] = {i} end
      for _ = 1, 200 do collectgarbage('step') end
      return collectgarbage('setstepmul', 200)`;
    expect(lua.load(Buffer.from(program), '@test') && lua.call(0, 1)).toBe(true);
    expect(lua.number(-1)).toBe(200);
    return checks;
  };
  expect(checksIn(64 * MIB)).toBe(checksIn(1024 * MIB));
});
