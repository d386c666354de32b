import { describe, expect, test } from 'vitest';
import { LUA_TYPE } from '../heap.ts';
import { Sandbox } from '../sandbox.ts';

const MIB = 1024 * 1024;

interface Outcome {
  readonly result: string;
  readonly checks: number;
  readonly suspensions: number;
  /** The most checks that passed before the program was suspended as requested. */
  readonly checksLateMax: number;
}

/** Runs a program, and requests a suspension at each time check if `isSuspended`. */
function run(program: string, isSuspended: boolean): Outcome {
  let [checks, suspensions, checksLate, checksLateMax] = [0, 0, 0, 0];
  let isRunning = false;
  const onProgress = (): void => {
    if (!isRunning) return;
    checks++;
    checksLateMax = Math.max(checksLateMax, checksLate++);
    lua.calls.isSuspensionDue = isSuspended;
  };
  const { lua } = new Sandbox({ memoryBytesMax: 64 * MIB, onProgress }, () => ({}));
  expect(lua.load(Buffer.from(`${PRELUDE} ${program}`), '@test'), lua.text(-1)).toBe(true);
  isRunning = true;
  let isFine = lua.start(0);
  for (; isFine === undefined; isFine = lua.resume()) {
    suspensions++;
    checksLate = 0;
  }
  const value = lua.typeOf(-1) === LUA_TYPE.boolean ? `${lua.isTrue(-1)}` : lua.text(-1);
  return { result: `${isFine} ${value}`, checks, suspensions, checksLateMax };
}

const PRELUDE = `
local function spin() local sum = 0.5 for i = 1, 60000 do sum = sum + i % 7 end return sum end
local function list(n) local t = {} for i = 1, n do t[i] = i * 7919 % 10007 end return t end
local function nested()
  local t = {list(25000), {}} for i = 3, 5000 do t[2]['k' .. i], t[2]['l' .. i] = i, i t[i] = {a = {i, {}}, b = 'v' .. i, c = {[2.5] = true}} end return t
end
local function with(name) return setmetatable({}, {[name] = spin}) end
local function handled(...)
  local args = {...}
  return select(2, xpcall(function() args[1](unpack(args, 2)) end, function(e) return spin() .. tostring(e) end))
end`;

/** Each way in which Lua code or the interpreter can run for long. */
const PLACES = {
  'a loop': 'return spin()',
  recursion: 'local function f(n) return n < 2 and n or f(n - 1) + f(n - 2) end return f(21)',
  pcall: 'return select(2, pcall(spin))',
  'pcall, with an error after the suspension': `local ok, e = pcall(function() error(spin()) end)
    return tostring(ok) .. e .. spin()`,
  'nested pcall': `local function f(n) if n == 0 then spin() error({err = 'deep'}) end
    local _, e = pcall(f, n - 1) error(e .. n, 0) end return select(2, pcall(f, 40))`,
  'an uncaught error': 'error(spin())',
  'an error handler': 'return handled(error, "x")',
  'the handler of an error that a host function raises': 'return handled(cjson.decode, "{")',
  'the handler of a wrong number': 'return handled(bit.band, {})',
  'the handler of a wrong string': 'return handled(loadstring, {})',
  'the handler of a wrong type': 'return handled(load, 1)',
  'the handler of a nil key': 'return handled(cmsgpack.unpack, "\\129\\192\\1")',
  'the handler of a wrapped function': 'return handled(math.frexp, {})',
  "an error's __index": 'return select(2, pcall(error, with("__index")))',
  __index: 'return with("__index").x',
  __add: 'return with("__add") + 1',
  __concat: 'return "a" .. "b" .. with("__concat")',
  __call: 'return with("__call")()',
  __tostring: 'return tostring(with("__tostring"))',
  'an iterator': 'for x in spin do return x end',
  'a coroutine': `local next = coroutine.wrap(function() coroutine.yield(spin()) error(spin()) end)
    return next() .. select(2, pcall(next))`,
  'table.sort': 'local t = list(20000) table.sort(t) return table.concat(t, ",")',
  'a comparator': `local t = list(3000) table.sort(t, function(a, b) return a > b end)
    return table.concat(t, ",")`,
  'table.foreach': 'return table.foreach({1}, spin)',
  'string.gsub': 'return (string.gsub("abc", ".", spin))',
  backtracking: 'return tostring(string.find(string.rep("a", 30), "a-a-a-a-b"))',
  'string.format': `local t = {} for i = 1, 2000 do
    t[i] = string.format("%.20g %x %5.2f", i / 7 * 1e200, i, math.sin(i) ^ 2) end return table.concat(t)`,
  'the collector': 'for i = 1, 30000 do local t = {i .. "x"} end return collectgarbage()',
  'the compiler':
    'return loadstring("local x = 0 " .. string.rep("x = x + 1 ", 9000) .. "return x")()',
  "load's reader": `local n = 0
    return load(function() spin() n = n + 1 return ({"return ", "4", "2"})[n] end)()`,
  'host functions': `local t = list(50) for i = 1, 1500 do t = cjson.decode(cjson.encode(t)) end
    return cmsgpack.pack(t)`,
};

describe.each(Object.entries(PLACES))('in %s', (_, program) => {
  test('a program suspends on request and returns the same result', () => {
    const plain = run(program, false);
    const suspended = run(program, true);
    expect(plain.suspensions).toBe(0);
    expect(suspended.result).toBe(plain.result);
    expect(suspended.checks).toBe(plain.checks);
    expect(suspended.suspensions).toBeGreaterThan(2);
    expect(suspended.checksLateMax).toBeLessThanOrEqual(1);
  });
});

const CODECS = {
  'cjson.encode': 'return cjson.encode(nested())',
  'cjson.decode': 'return cmsgpack.pack(cjson.decode(cjson.encode(nested())))',
  'cjson, with errors after a suspension': `local t = nested() local text = cjson.encode(t) t[#t + 1] = spin
    return select(2, pcall(cjson.encode, t)) .. select(2, pcall(cjson.decode, text .. "]"))
      .. select(2, pcall(cjson.decode, text:sub(1, -9))) .. cjson.encode(cjson.decode("[[1],2]"))`,
  struct: `local format = string.rep('>i2Bc2', 2000) local values = {}
    for i = 1, 6000 do values[i] = i % 3 == 0 and 'ab' or i % 200 end
    local packed = struct.pack(format, unpack(values))
    return packed .. table.concat({struct.unpack(format, packed)}) .. struct.size(format:rep(20))`,
  'bit.bxor': `local t = {} for i = 1, 300 do t[i] = string.rep('0', 3000) .. i end
    return bit.bxor(unpack(t))`,
  'cmsgpack.pack': 'return cmsgpack.pack(nested(), {[list(30000)] = list(30000)}, 1)',
  'cmsgpack.unpack': `local packed = cmsgpack.pack(nested(), list(30000), 1)
    return cjson.encode({cmsgpack.unpack(packed)}) .. cjson.encode({cmsgpack.unpack_limit(packed, 2)})`,
};

test.each(Object.entries(CODECS))(
  'one call of %s is suspended, with the same result @all',
  (_, program) => {
    const [plain, suspended] = [run(program, false), run(program, true)];
    expect(plain.result).toMatch(/^true /);
    expect(suspended.result === plain.result).toBe(true);
    // A step of Lua's collector within such a call is not suspended.
    expect(suspended.checksLateMax).toBeLessThanOrEqual(8);
    expect(suspended.suspensions).toBeGreaterThan(plain.checks * 0.7);
  },
);

test.each([
  'cjson.encode({text, {k = text}, 1})',
  'cjson.encode(text)',
  'cjson.decode(json)',
  `cjson.encode(cjson.decode('[' .. json .. ',{"k":' .. json .. '},1]'))`,
  `select(2, pcall(cjson.decode, json:sub(1, -2))) .. cjson.decode([["\\t"]])`,
])('%s is suspended within a string that has escapes @all', (call) => {
  const prelude = `local text, json = string.rep('a"', 1e6), '"' .. string.rep('a\\\\n', 2e5) .. '"'`;
  const [plain, suspended] = [false, true].map((it) => run(`${prelude} return ${call}`, it));
  expect(plain.result).toMatch(/^true /);
  expect(suspended.result === plain.result).toBe(true);
  expect(suspended.suspensions).toBeGreaterThan(run(prelude, true).suspensions + 9);
});

test.each([
  'text .. text',
  'text:sub(2)',
  'table.concat({text, "x"}):sub(-9)',
  'cmsgpack.pack(text)',
])('%s is suspended within the copy of a long string', (call) => {
  const prelude = `collectgarbage('stop') local text = 'abcdefg'
      for i = 1, 20 do text = text .. text end`;
  const [plain, suspended] = [false, true].map((it) => run(`${prelude} return ${call}`, it));
  expect(plain.result).toMatch(/^true /);
  expect(suspended.result === plain.result).toBe(true);
  const copies = call.startsWith('cmsgpack') ? 2 : 1;
  expect(suspended.suspensions).toBeGreaterThan(run(prelude, true).suspensions + 8 * copies);
});

const FAILURES = {
  'cjson.encode': 'cjson.encode(spin)',
  'cjson.encode, after a suspension': 'cjson.encode({list(30000), spin})',
  'cjson.decode': 'cjson.decode(json .. "]")',
  'cmsgpack.unpack': 'cmsgpack.unpack(packed:sub(1, -2))',
  'struct.pack': 'struct.pack(string.rep("i", 3001), unpack(list(3000)))',
};
const HANDLERS = [
  'cjson.encode(list(30000))',
  'cjson.encode(text)',
  'cmsgpack.pack(list(30000), text)',
  'table.concat(cjson.decode(json))',
  'table.concat(cmsgpack.unpack(packed))',
  'struct.pack(string.rep("i", 3000), unpack(list(3000)))',
];

test.each(Object.entries(FAILURES))(
  'the error handler of %s can be suspended within any library @all',
  (_, failure) => {
    const prelude = `local text = string.rep('a', 270000)
      local json, packed = cjson.encode(list(30000)), cmsgpack.pack(list(30000))`;
    for (const call of HANDLERS) {
      const program = `${prelude} local expected = ${call}
        local ok, result = xpcall(function() return ${failure} end, function() return ${call} end)
        return not ok and result == expected and ${call} == expected`;
      expect(run(program, true).result, call).toBe('true true');
    }
  },
);

test('recursion is limited although suspended frames leave the native stack', () => {
  const program = 'return string.find(string.rep("a", 1e5), string.rep("a?", 1e5) .. "b")';
  expect(() => run(program, true)).toThrow(RangeError);
});
