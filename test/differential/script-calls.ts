/**
 * Scripts that make one to four calls to the Lua library of Redis, with unusual arguments. Each
 * call sees the side effects of the earlier ones, and the reply contains all results.
 */
import * as fc from 'fast-check';

/**
 * Functions and their parameter types: `n` number, `s` string, `t` table, `f` function, `a` any, or
 * one of the string kinds below. Omits functions that depend on addresses, memory, time, randomness
 * or the log, and `pcall`, which crashes Redis.
 */
const FUNCTIONS: Readonly<Record<string, string>> = {
  '': `assert:aa error:an getmetatable:a ipairs:t load:fs loadstring:ss next:ta pairs:t rawequal:aa
    rawget:ta rawset:taa select:naaa setmetatable:tt tonumber:sn tostring:a type:a unpack:tnn xpcall:ff`,
  string: `byte:snn char:nnn find:spna format:Faaa gmatch:sp gsub:spsn gsub:spf gsub:spt len:s lower:s
    match:spn rep:sn reverse:s sub:snn upper:s`,
  table: `concat:tsnn foreach:tf foreachi:tf getn:t insert:ta insert:tna maxn:t remove:tn setn:tn sort:t
    sort:tf`,
  math: `abs:n acos:n asin:n atan:n atan2:nn ceil:n cos:n cosh:n deg:n exp:n floor:n fmod:nn frexp:n
    ldexp:nn log:n log10:n max:nnn min:nnn modf:n pow:nn rad:n sin:n sinh:n sqrt:n tan:n tanh:n`,
  coroutine: 'create:f resume:aa status:a wrap:f',
  bit: `arshift:nn band:nnn bnot:n bor:nnn bswap:n bxor:nn lshift:nn rol:nn ror:nn rshift:nn tobit:n
    tohex:nn`,
  struct: 'pack:Saaa pack:Snnn size:S unpack:Ssn unpack:SMn',
  cjson: `encode:t encode:a decode:J encode_sparse_array:ann encode_max_depth:n decode_max_depth:n
    encode_number_precision:n encode_keep_buffer:a encode_invalid_numbers:a decode_invalid_numbers:a`,
  cmsgpack: 'pack:aaa pack:t unpack:M unpack_limit:Mnn unpack_one:Mn',
  redis: `acl_check_cmd:C call:Cs call:Css error_reply:s pcall:Cs set_repl:n setresp:n sha1hex:s
    status_reply:s`,
};
const SIGNATURES = Object.entries(FUNCTIONS).flatMap(([library, names]) =>
  names.split(/\s+/).map((each) => {
    const [name, takes] = each.split(':');
    return { name: library === '' ? name : `${library}.${name}`, takes };
  }),
);

const NUMBERS = [
  ...['0', '1', '2', '3', '-1', '-2', '0.5', '-0.5', '1.5', '10', '255', '256', '1e3', '-0'],
  ...['0/0', '1/0', '-1/0', '1e300', '-1e300', '1e-300', '1e16', '0.1', '1/3', '2^31-1', '2^31'],
  ...['-2^31', '2^32', '2^32+1', '2^53', '-2^53', '2^63', '-2^63', '2^64', '1700000000000'],
];
const quoted = (...texts: readonly string[]): readonly string[] => texts.map((text) => `"${text}"`);
const KINDS: Readonly<Record<string, readonly string[]>> = {
  n: NUMBERS,
  s: [
    ...quoted('', 'a', 'abc', 'a,b c', '12', ' 0x1F ', '1e5', '-3', 'nan', 'inf', '\\0', 'a\\0b'),
    ...quoted('\\255\\254', 'k', '+', 'off', 'null', '=x', 'return 5', 'x x', '\\27Lua', '__index'),
    'text',
  ],
  p: quoted(
    ...['.', '%a+', '(a*(.)%w)', '[a', '(a', '%b()', '^a', 'a-', '.-b', '%f[%w]', '%1', '[^%s]*$'],
    ...['()', '%', '', '(.)%1', '%d?', '[%a-z]', '(()'],
  ),
  F: quoted(
    ...['%d', '%5.2f|%s', '%x %X %o %u', '%q', '%c', '%', '%i%%', '%+05d', '%.3s', '%99d', '%y'],
    ...['%g %e', '%-8d|', '% .3i', '%#x', '%s %s %s', '%100d', '%.20s', '%5c'],
  ),
  S: quoted(
    ...['i', '>I2h', 'bc0', 'c0', 'c3', 's', '!8 d', '!3i', 'i33', 'i16', 'b I8', 'f', '<i3>i3'],
    ...['x!4l', 'LT', 'ss', '!16 bd', 'i0', 'c99999999999', 'q', '>fd', '!4 bi3'],
  ),
  J: quoted(
    ...[
      '[1,2.5e-3]',
      '{\\"a\\":[null,true]}',
      '[',
      '{\\"a\\"}',
      '\\"\\\\u00e9\\"',
      '-',
      '1e',
      'nul',
    ],
    ...[
      '[0x1F,-.5]',
      '1e-5',
      '-1E+3',
      '[1e999]',
      '{\\"1\\":1,}',
      '0123',
      '1.',
      '[[[]]]',
      'Infinity',
    ],
  ),
  M: quoted(
    ...[
      '\\147\\1\\192\\195',
      '\\221\\255\\255\\255\\255',
      '\\129\\161a\\203',
      '\\193',
      '\\1\\2\\3',
    ],
    ...['\\207\\255\\0\\0\\0\\0\\0\\0\\1', '\\129\\192\\1', '\\202\\127\\192\\0\\0', '\\217\\3ab'],
  ),
  C: quoted('get', 'set', 'incr', 'append', 'strlen', 'mget', 'nosuch', 'del', 'incrby', 'echo'),
  t: [
    ...['{}', '{1, 2, 3}', '{3, 1, 2, n = 5}', '{1, nil, 3}', '{a = 1}', '{"b", "a"}', '{{{}}}'],
    ...['{[2^31] = 1}', '{[1e10] = 1}', '{[0.5] = 1}', 'cyclic', 'tricky', 'long'],
    ...['getmetatable("")', 'getmetatable(_G)'],
  ],
  f: [
    ...['function(...) return ... end', 'function() error("x") end', 'function() return nil end'],
    ...['function(a, b) return true end', 'function(a, b) return a < b end', 'string.len', 'type'],
  ],
  a: ['nil', 'true', 'false', 'last', 'last', 'cjson.null'],
};

/** `last` is the previous call's result. Uses a new `cjson`, since Redis keeps its settings. */
const PREPARED = `
local cjson = cjson.new()
local cyclic, last, seen = {1}, 1, {}
cyclic[2] = cyclic
local tricky = setmetatable({5, 6}, {__index = function(t, k) return k end, __len = function() return 9 end,
  __call = function(_, x) return x end, __tostring = function() return 'tricky' end, __eq = rawequal})
local text, long = ('abc '):rep(200), {}
for i = 1, 300 do long[i] = (i * 7919) % 1009 end
local function show(value, depth)
  if type(value) == 'number' then return tostring(value) end
  if type(value) == 'string' then
    value = value:gsub('0x%x+', 'address')
    return #value > 300 and #value .. redis.sha1hex(value) or '"' .. value .. '"'
  end
  if type(value) ~= 'table' then return type(value) == 'boolean' and tostring(value) or type(value) end
  if depth == 3 then return '{...}' end
  local parts = {}
  for k, v in next, value do
    if #parts > 50 then break end
    parts[#parts + 1] = show(k, depth + 1) .. '=' .. show(v, depth + 1)
  end
  table.sort(parts)
  return '{' .. table.concat(parts, ', ') .. '}'
end
local function try(f, ...)
  local results = {pcall(f, ...)}
  last = results[2]
  for i = 1, math.min(table.maxn(results), 20) do seen[#seen + 1] = show(results[i], 0) end
  seen[#seen + 1] = ';'
end
`;

const anything = fc.constantFrom(...Object.values(KINDS).flat());
const argumentOf = (kind: string): fc.Arbitrary<string> =>
  kind === 'a'
    ? anything
    : fc.oneof({ weight: 9, arbitrary: fc.constantFrom(...KINDS[kind]) }, anything);
const call = fc
  .constantFrom(...SIGNATURES)
  .chain(({ name, takes }) =>
    fc.tuple(
      fc.constant(name),
      fc.tuple(...Array.from(takes, argumentOf)),
      fc.nat(takes.length * 2),
      fc.array(anything, { maxLength: 1 }),
    ),
  )
  // Usually all arguments, sometimes one more or fewer.
  .map(([name, given, count, more]) => [name, ...given.slice(0, count + 1), ...more].join(', '));

const HEAVY: Readonly<Record<string, fc.Arbitrary<string>>> = {
  s: fc.constant('text'),
  t: fc.constant('long'),
  J: fc.constantFrom(`'"' .. text .. '"'`, `'[1' .. (',1e5'):rep(5e5) .. ']'`),
  M: fc.constantFrom('text', '"\\221\\0\\16\\0\\0" .. text'),
};

export interface ScriptOfCalls {
  readonly script: string;
  /** Whether a server without a script timeout would run for minutes or exhaust its memory. */
  readonly isEndless: boolean;
}

const ENDLESS =
  /^(string\.rep, .*(2\^31-1|1e16|last|2\^63|"text")|table\.insert, .*(2\^31|last)|load, )/;

export const scriptsOfCalls: fc.Arbitrary<ScriptOfCalls> = fc
  .array(call, { minLength: 1, maxLength: 4 })
  .map((calls) => {
    const tries = calls.map((each) => `try(${each})`).join('\n');
    const script = `${PREPARED}${tries}\nreturn table.concat(seen, ' ')`;
    return { script, isEndless: calls.some((each) => ENDLESS.test(each)) };
  });

/** Calls one function in a loop, on megabytes of strings and tables. Not sent to Redis. */
export const heavyScripts: fc.Arbitrary<ScriptOfCalls> = fc
  .constantFrom(...SIGNATURES)
  .chain(({ name, takes }) => {
    const large = Array.from(takes, (kind) => HEAVY[kind] ?? argumentOf(kind));
    return fc.tuple(fc.constant(name), ...large);
  })
  .map((words) => {
    const script = `${PREPARED}
text, long = ('<a"1> '):rep(1e6), {}
for i = 1, 2e5 do long[i] = (i * 7919) % 100003 end
while true do pcall(${words.join(', ')}) end`;
    return { script, isEndless: true };
  });
