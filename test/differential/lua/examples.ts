/** Scripts for which a node and redis-server must return identical replies and errors. */
export const SCRIPTS: readonly string[] = [
  // Return values.
  ...['return 1', 'return 3.99', 'return -3.99', 'return true', 'return false', 'return nil'],
  ...['return {1, 2.9, nil, 3}', 'return {1, {2, {3, {"x"}}}}', 'return unpack({1, 2, 3})'],
  ...[
    'return {ok = "fine"}',
    'return {err = "x y"}',
    'return {err = "a\\nb"}',
    'return {double = 3.5}',
  ],
  ...['return {map = {a = 1}}', 'return {set = {a = true}}', 'return {big_number = "12"}'],
  'return {verbatim_string = {string = "x", format = "txt"}}',
  ...['return {{1, {}}, {}, 2, {{{3}}}}'],
  ...['return function() end', 'return {1, redis.error_reply("X y"), 3}', 'return 2 ^ 70'],
  ...['redis.setresp(3) return true', 'redis.setresp(3) return {redis.call("get", "none"), 1}'],
  // Script inputs.
  ...['return {KEYS[1], KEYS[2], ARGV[1], ARGV[2]}', 'return #ARGV + #KEYS', 'return KEYS[3]'],
  ...['KEYS[1] = "z" return KEYS[1]', 'KEYS = 1', 'return _VERSION', 'return redis.REPL_ALL'],
  // Sandbox restrictions.
  ...['x = 1', 'return nosuch', 'string.foo = 1', 'rawset(_G, "x", 1)', 'setmetatable(_G, nil)'],
  ...['return debug', 'return print', 'return loadstring("return 5")()'],
  'return loadstring("y = 5")()',
  ...['getmetatable("").__index = nil', 'getmetatable("").x = 1', 'getmetatable(_G).__index = 1'],
  ...['return getmetatable(string)', 'rawset(getmetatable(""), "x", 1)', 'table.insert(table, 1)'],
  ...['setmetatable(string, {})', 'return rawget(string, "format") ~= nil', 'return #redis'],
  ...['return getfenv', 'return setfenv', 'return newproxy', 'return _G[1]', 'return _G[{}]'],
  ...['string', 'table', 'math', 'coroutine', 'cjson', 'cmsgpack', 'struct', 'bit', 'redis'].map(
    (library) =>
      `local n = {} for k in pairs(${library}) do n[#n + 1] = k end table.sort(n) return n`,
  ),
  ...['next(cjson) == nil', 'type(getmetatable(_G))', 'getmetatable("").__index == string'].map(
    (expression) => `return ${expression}`,
  ),
  'local o = setmetatable({}, getmetatable("")) o.x = 1 getmetatable(o).y = 1',
  'local n, t = pairs(string) t.x = 1',
  // Code loaded at run time. Bytecode is refused.
  ...[
    '"\\27Lua"',
    '"\\27"',
    '"\\27Lua", "x"',
    'string.dump(function() end)',
    '"x x", "=a\\0b"',
  ].map((args) => `return {tostring((loadstring(${args}))), select(2, loadstring(${args}))}`),
  ...['{}', '"return "', '1', 'nil', '"\\27Lua"'].map(
    (piece) =>
      `local n, f = 0 f = function() n = n + 1 if n == 1 then return ${piece} end end return {type(load(f)), select(2, load(f))}`,
  ),
  ...['return load("return 1")', 'return load(function() error("x") end)', '\x1bLua'],
  // Commands.
  ...['return redis.call("get")', 'return redis.call("eval", "x", 0)'],
  ...['return redis.call()', 'return redis.call({})', 'return redis.call("multi")'],
  ...['return redis.pcall("get")', 'return redis.pcall("incr", "a", "b")'],
  'redis.call("set", KEYS[1], "v") return redis.call("incr", KEYS[1])',
  'redis.call("set", KEYS[1], "v") return redis.pcall("incr", KEYS[1])',
  'redis.call("set", KEYS[1], "v") return redis.call("set", KEYS[1], "w", "nx")',
  'redis.call("set", KEYS[1], ARGV[1]) return redis.call("getdel", KEYS[1])',
  'return redis.call("mget", KEYS[1], "none", "none")',
  ...['return redis.call("exists", KEYS[1], KEYS[1])', 'return redis.call("echo", "a\\r\\nb")'],
  'local n = redis.call("incr", KEYS[1]) if n == 1 then redis.call("expire", KEYS[1], 60) end return n',
  'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end',
  // Errors.
  ...['error("hi")', 'error()', 'error({err = "A b"})', 'retur', 'goto x'],
  ...['return redis.error_reply("MY err")', 'return redis.error_reply("nospace")'],
  ...[
    'return redis.error_reply()',
    'return redis.error_reply(1)',
    'return redis.error_reply("-X y")',
  ],
  ...['return redis.status_reply("S")', 'return redis.status_reply("a\\nb")', 'redis.log(1)'],
  ...['redis.setresp(5)', 'return redis.sha1hex()', 'return redis.sha1hex("a")'],
  'local ok, e = pcall(redis.call, "get") return e',
  ...['local ok, e = pcall(error, "x") return e', 'return string.format("%s", redis)'],
  'local ok, e = pcall(function() error("x") end) return e',
  'local ok, e = xpcall(function() redis.call("get") end, function(x) return type(x) end) return e',
  'local function f() return 1 + f() end return f()',
  'local co = coroutine.wrap(function() return redis.call("echo", "in") end) return co()',
  // Libraries.
  'return cjson.encode({1, 2, {a = 1}})',
  'return cjson.encode({a = "é\\1/\\"\\\\\\127"})',
  'return cjson.encode({x = cjson.null})',
  ...['return cjson.encode({[1] = 1, [100] = 2})', 'return cjson.encode({[1] = 1, [3] = 2})'],
  ...['return cjson.encode(function() end)', 'return cjson.encode(0 / 0)', 'return cjson.encode()'],
  ...['1.5', '1e20', '-0.1', '1/3', '100', '1e-7', '123456789012345678'].map(
    (number) => `return cjson.encode(${number}) .. tostring(${number})`,
  ),
  ...[
    ...['[1,2,', '{x}', '{"a" 1}', '', '[1] 2', '[01]', 'nul', '["\\x"]', '["abc', '[-]', '[1e]'],
    ...[
      '"\\u00e9\\ud83d\\ude00"',
      '"\\ud83d"',
      '"\\u12"',
      '[true,false,null,1.5,-2e3,"s"]',
      '{"a":1,}',
    ],
    '[[[[]]],{}]',
  ].map(
    (text) =>
      `local v = cjson.decode([==[${text}]==]) return type(v) == 'table' and cjson.encode(v) or v`,
  ),
  ...['', 'true', 'true, 3, 4', '"on", nil, 5', '"x"', '1', 'true, -1', '1, 2, 3, 4'].map(
    (args) => `return {cjson.new().encode_sparse_array(${args})}`,
  ),
  ...['', '5', '0', '15', '"x"', '1, 2', '2 ^ 32 + 3', '"7"'].flatMap((args) => [
    `return cjson.new().encode_number_precision(${args})`,
    `return cjson.new().encode_max_depth(${args})`,
    `return cjson.new().decode_max_depth(${args})`,
  ]),
  ...['', '"null"', 'true', '"off"', '"nul"', '1'].flatMap((args) => [
    `local j = cjson.new() return {j.encode_invalid_numbers(${args}), j.encode({1 / 0, -1 / 0, 0 / 0})}`,
    `local j = cjson.new() return {j.decode_invalid_numbers(${args}), j.decode("[0x10]")}`,
    `return cjson.new().encode_keep_buffer(${args})`,
  ]),
  'local j = cjson.new() j.encode_sparse_array(true) return j.encode({[1] = 1, [100] = 2})',
  'local j = cjson.new() j.encode_sparse_array(false, 0) return j.encode({[1] = 1, [20] = 2})',
  'local j = cjson.new() j.encode_number_precision(3) return j.encode({1 / 3, 1e10})',
  'local j = cjson.new() j.encode_max_depth(2) return j.encode({{{}}})',
  'local j = cjson.new() j.decode_max_depth(2) return j.decode("[[[]]]")',
  'return cjson.encode({[1e10] = 1}) .. cjson.encode({[2 ^ 31] = 1, [3] = 2})',
  'return cjson.encode(string)',
  'return cjson.decode("\\0\\0")',
  'return cmsgpack.pack(1, -1, 300, -300, 70000, -70000, 5000000000, 1.5, 0.1, "abc", true, nil, {1, 2}, {a = 1})',
  'return {cmsgpack.unpack(cmsgpack.pack(1, -1, 300, -300, 70000, 5000000000, "x", {1, {2}}))}',
  ...[
    'return cmsgpack.unpack("\\221")',
    'return cmsgpack.unpack("\\193")',
    'return cmsgpack.pack()',
  ],
  'return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3), 1)}',
  'return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2)}',
  ...[
    'return struct.pack(">I2hs", "4", "-3", "abc")',
    'return {struct.unpack(">I2h", "\\1\\2\\255\\254")}',
  ],
  ...[
    'return struct.size(">I2hbd")',
    'return {struct.unpack("Bc0", "\\3abcdef")}',
    'return struct.size("s")',
  ],
  ...[
    'return struct.pack("<!4bi", "1", "2")',
    'return struct.unpack("i", "ab")',
    'return struct.pack("q", 1)',
  ],
  'return {bit.band(255, 15), bit.bor(1, 2, 4), bit.bxor(7, 2), bit.lshift(1, 31), bit.rshift(-1, 28)}',
  'return {bit.arshift(-16, 2), bit.rol(0x12345678, 8), bit.bswap(0x12345678), bit.bnot(0), bit.tobit(2 ^ 32 + 0.5)}',
  ...['return {bit.tohex(255), bit.tohex(255, 4), bit.tohex(255, -4)}', 'return bit.band("x")'],
  'math.randomseed(5) return {tostring(math.random()), math.random(10), math.random(5, 9)}',
  // Numbers beyond 32 bits.
  ...['%d', '%5i|%u', '%x %X %#x %o', '%-20d|%+d|% d', '%020d|%.20d|%25.20d', '%#o', '%d%%%s'].map(
    (format) => `return string.format("${format}", ARGV[2] * 250e9, -1, 2 ^ 31, 2 ^ 53)`,
  ),
  'return string.format("%s %d", "a", ARGV[2] * -1e300) .. string.format("%d", 0 / 0)',
  ...['1, 1e10', '-1e10, 2', '2 ^ 32 + 1', '1, 1 / 0', '0 / 0'].map(
    (range) => `return string.sub("abcdef", ${range})`,
  ),
  ...['2 ^ 32 + 1', '1e300', '-1', '0 / 0', '2.9'].map((n) => `return string.rep("x", ${n})`),
  ...[
    '0, 2 ^ 31 - 1',
    '-2 ^ 31, 2 ^ 31 - 1',
    '1, 1e300',
    '2 ^ 31 - 1, 2 ^ 31 - 1',
    '1, 8001',
    '-2 ^ 31',
    'nil, 2',
  ].map((range) => `return {unpack({1, 2, 3}, ${range})}`),
  ...[
    '"ffffffffff", 16',
    '"-ff", 16',
    '"0xff", 16',
    '"zz", 36',
    '"z", 35',
    '" 7 ", 8',
    '"1", 37',
  ].map((args) => `return tostring(tonumber(${args}))`),
  ...[
    '"777777777777777777777777777", 8',
    '"", 16',
    '"0x", 16',
    '12, 3',
    '"1\\0002", 8',
    '1, nil',
  ].map((args) => `return tostring(tonumber(${args}))`),
  'return table.concat({1, 2, 3}, ",", 1, 2 ^ 32 + 2)',
  'local t = {1} table.insert(t, 1e300, 2) return {#t, tostring(t[0])}',
  'local t = {} table.insert(t, 1.7e12) table.insert(t, "1700000000000") table.insert(t, 1, -2 ^ 40) return t',
  'return {select(2 ^ 32 + 2, 1, 2, 3)}',
  'return string.char(2 ^ 32 + 65)',
  'return string.find("abc", "b", 2 ^ 40)',
  // Shebang lines.
  ...[
    '#!lua\nreturn 5',
    '#!js\nreturn 5',
    '#!lua flags=no-writes\nreturn redis.call("set", "a", 1)',
  ],
  ...['#!lua flags=nosuch\nreturn 5', '#!lua x=1\nreturn 5', '#!lua'],
];

/** Calls each pattern function. Arguments: text, pattern, start index, replacement. */
export const SEARCHING = `
local found = {}
local function add(...)
  for i = 1, select('#', ...) do found[#found + 1] = tostring((select(i, ...))) end
  found[#found + 1] = '|'
end
local text, pattern, from, new = unpack(ARGV)
add(pcall(string.find, text, pattern, tonumber(from)))
add(pcall(string.match, text, pattern))
add(pcall(string.gsub, text, pattern, new))
add(pcall(string.gsub, text, pattern, {a = 'T', b = false}, 2))
add(pcall(string.gsub, text, pattern, function(x, y) return tostring(x) .. tostring(y) end))
add(pcall(function()
  local count = 0
  for x, y in text:gmatch(pattern) do
    count = count + 1
    add(x, y)
    if count > 20 then break end
  end
end))
return found`;

/** Passes each argument to every function that parses or formats numbers. */
export const NUMBERS = `
local found = {}
local function add(isFine, value)
  if type(value) == 'table' then value = value[1] end
  if type(value) == 'number' then value = string.format('%.17g', value) end
  found[#found + 1] = tostring(isFine) .. ' ' .. tostring(value)
end
for _, text in ipairs(ARGV) do
  add(pcall(cjson.decode, text))
  add(pcall(cjson.decode, '[' .. text .. ']'))
  for _, base in ipairs({10, 2, 8, 16, 36}) do add(true, tonumber(text, base)) end
  local value = tonumber(text) or 0
  add(pcall(cjson.encode, value))
  add(pcall(string.format, '%d|%x|%5.3i|%+09d|%o|%-6u|%.14g', value, value, value, value, value, value, value))
  add(true, struct.unpack('l', struct.pack('l', value)))
  add(true, cmsgpack.unpack(cmsgpack.pack(value)))
  add(true, bit.tobit(value))
end
return found`;
