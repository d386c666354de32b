import { expect, test } from 'vitest';
import { LuaMachine } from './machine.ts';

const MIB = 1024 * 1024;

test('a machine begins with little memory, and gets what its programs need up to its limit', () => {
  const lua = new LuaMachine({ memoryBytesMax: 64 * MIB, onSteps: () => undefined });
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

test('programs call as many functions of ours as there are', () => {
  const lua = new LuaMachine({ memoryBytesMax: 32 * MIB, onSteps: () => undefined });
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
