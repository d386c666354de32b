import { expect, test } from 'vitest';
import { Sandbox } from './sandbox.ts';

const MEMORY_BYTES = 6 * 1024 * 1024;
/** More than the nodes that fit between address 0 and any table. */
const FAILURES = MEMORY_BYTES / 32;

/** Each table has no room for another key. */
const TABLES = ['{}', '{1, 2}', '{a = 1, b = 2}', '{1, 2, a = 1, b = 2}'];
const INSERTIONS = ['t[#t + 1] = true', 't.name = true', 'table.insert(t, true)'];

test.each(TABLES.flatMap((table) => INSERTIONS.map((insertion) => [table, insertion])))(
  'the table %s stays whole however often `%s` lacks memory',
  (table, insertion) => {
    const { lua } = new Sandbox({ memoryBytesMax: MEMORY_BYTES, onProgress: () => {} }, () => ({}));
    const program = `local t, kept, failures = ${table}, {}, 0
      local function size() local n = 0 for _ in pairs(t) do n = n + 1 end return n end
      local function insert() ${insertion} end
      local function keep() kept = {kept} end
      local before = size()
      collectgarbage()
      collectgarbage('stop')
      for _ = 1, ${FAILURES} do if not pcall(keep) then break end end
      for _ = 1, ${FAILURES} do if not pcall(insert) then failures = failures + 1 end end
      kept = nil
      collectgarbage()
      assert(failures > ${FAILURES / 2}, 'the memory was not full')
      return failures + size() - before`;
    expect(lua.load(Buffer.from(program), '@test')).toBe(true);
    lua.call(0, 1);
    expect(lua.text(-1)).toBe(`${FAILURES}`);
  },
);
