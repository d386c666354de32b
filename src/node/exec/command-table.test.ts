import assert from 'node:assert/strict';
import { test } from 'vitest';
import { CommandTable } from './command-table.ts';
import { commandOf } from './command.ts';

test('the lookup cache never matches a name that differs in one byte or in length', () => {
  const names = ['a_b', 'a.b', ...Array.from({ length: 10 }, (_, at) => 'a'.repeat(at + 1))];
  const spec = {
    arity: 1,
    flags: [],
    group: 'string',
    proxy: 'local',
    summary: '',
    complexity: '',
    syntax: '',
  } as const;
  const table = new CommandTable(names.map((name) => commandOf({ ...spec, name }, undefined)));
  for (const name of names) {
    for (let change = 0; change < name.length * 256; change++) {
      const bytes = Buffer.from(name);
      assert.equal(table.find(bytes, 0, bytes.length)?.fullName, name);
      bytes[change >> 8] = change & 0xff;
      assert.equal(table.find(bytes, 0, bytes.length), table.byName(bytes.toString('latin1')));
    }
  }
});
