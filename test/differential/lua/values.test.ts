/** Code that accesses the interpreter's memory directly, compared with Redis on random values. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { startCacheNode, type RunningNode } from '../../harness/cache-node.ts';
import { EFFORT } from '../../harness/effort.ts';
import {
  redisServerIsMissing,
  startRedisServer,
  type RedisServer,
} from '../../harness/redis-server.ts';
import { WireClient } from '../../harness/wire-client.ts';

const digits = (min: number, max: number) =>
  fc.stringMatching(new RegExp(`^[0-9]{${min},${max}}$`));
const numberText = fc.oneof(
  fc.double({ noNaN: true, noDefaultInfinity: true }).map(String),
  fc
    .tuple(fc.constantFrom('', '-'), digits(1, 18), digits(0, 24))
    .map(([s, a, b]) => `${s}${a}.${b}`),
  // Halves, which round to the even digit.
  fc.tuple(digits(1, 15), fc.constantFrom('5', '50', '.5', '.25', '.125')).map((it) => it.join('')),
  fc.tuple(fc.nat(16), fc.nat(40)).map(([nines, power]) => `9.${'9'.repeat(nines)}e${power - 20}`),
  fc.integer({ min: -70_000, max: 70_000 }).map(String),
  fc.maxSafeInteger().map(String),
);

const luaString = fc
  .uint8Array({ maxLength: 20 })
  .map((bytes) => `"${[...bytes].map((it) => `\\${it}`).join('')}"`);
const luaKey = fc.oneof(
  fc.integer({ min: -1, max: 12 }).map(String),
  fc.constantFrom('"ok"', '"a"', '"name"', '"map"', '"set"', '"big_number"', '1.5', '300', 'true'),
  luaString,
);
/** Lua expressions. Tables have holes, removed entries, and integer keys in their hash part. */
const { value: luaValue } = fc.letrec<{ value: string; table: string }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom('nil', 'true', 'false', 'cjson.null', '{}', '1', '"x"'),
    numberText,
    luaString,
    { weight: 4, arbitrary: tie('table') },
  ),
  table: fc
    .tuple(
      fc.array(tie('value'), { maxLength: 5 }),
      fc.array(fc.tuple(luaKey, tie('value')), { maxLength: 4 }),
    )
    .map(([items, pairs]) => `with(${[`{${items.join(', ')}}`, ...pairs.flat()].join(', ')})`),
}));
const WITH = `
  local function with(t, ...)
    for at = 1, select('#', ...), 2 do local k, v = select(at, ...) t[k] = v end
    return t
  end`;

const jsonPiece = fc.constantFrom(
  ...Array.from('{}[]:,"\\ \n\0-+.0eExu'),
  ...[
    'null',
    'true',
    'nan',
    'Inf',
    '\\u00e9',
    '\\u20AC',
    '\\ud83d\\ude00',
    '\\ud83d',
    '\\/',
    '1e5',
  ],
);
const jsonText = fc
  .tuple(
    fc.json({ maxDepth: 3 }),
    fc.array(fc.tuple(fc.nat(), fc.nat(1), jsonPiece), { maxLength: 2 }),
  )
  .map(([text, edits]) =>
    edits.reduce((edited, [place, removed, piece]) => {
      const at = place % (edited.length + 1);
      return `${edited.slice(0, at)}${piece}${edited.slice(at + removed)}`;
    }, text),
  );

/** Allocates, resizes and drops strings and tables of many sizes while the collector runs. */
const CHURN = `
  math.randomseed(tonumber(ARGV[1]))
  local kept, seen = {}, {}
  for round = 1, 3000 do
    local at, size = math.random(200), math.random(0, 40)
    local list = kept[at] or {}
    if size % 4 == 0 then list = redis.call('MGET', 'none', unpack(list, 1, math.min(#list, 3)))
    elseif size % 4 == 1 then list = cjson.decode(cjson.encode(list)) end
    for i = 1, size % 9 do list[i] = ('ab'):rep(size * i % 130) .. round end
    for i = 1, #list do list[i] = list[i] or 'gone' end
    kept[at] = list
    if round % 50 == 0 then collectgarbage('step', size) end
  end
  for at = 1, 200 do seen[at] = table.concat(kept[at] or {}, ',') end
  return redis.sha1hex(table.concat(seen, ';'))`;

/** Calls that take `x` on both sides of the fast paths' limits. */
const WRAPPED_CALLS = [
  ...['string.byte, "abc", x', 'string.byte, "abc", 1, x', 'string.sub, "abc", x'],
  ...['string.sub, "abc", 2, x', 'string.find, "abc", "c", x', 'string.match, "abc", ".", x'],
  ...['string.gsub, "abc", ".", "-", x', 'string.char, x', 'string.char, 1, 2, 3, x'],
  ...['string.char, 1, 2, 3, 4, x', 'string.format, "%d", x', 'string.format, "%d%d%x", 1, 2, x'],
  ...['string.format, "%d%d%d%u", 1, 2, 3, x', 'table.concat, {1, 2}, "", x'],
  ...['table.concat, {1, 2}, "", 1, x', 'table.remove, {1, 2}, x', 'math.ldexp, 1, x'],
  ...['select, x, 1, 2', 'unpack, {1, 2}, x, 2', 'unpack, {1, 2}, 2, x', 'tonumber, x'],
  'function() local t = {1, 2} table.insert(t, x + 2^32 * 3, 7) return unpack(t) end',
];
const BOUNDARIES = ['-2^32 + 1', '-1', '0', '1', '2^32 + 1', '2^32 + 2', '"4294967297"', '"2"'];

describe.skipIf(redisServerIsMissing())('compared with redis-server', () => {
  let node: RunningNode;
  let server: RedisServer;
  let clients: WireClient[];

  beforeAll(async () => {
    node = await startCacheNode();
    server = await startRedisServer();
    clients = await Promise.all([node, server].map(({ port }) => WireClient.to(port)));
  });

  afterAll(async () => {
    for (const client of clients) await client[Symbol.asyncDispose]();
    await node[Symbol.asyncDispose]();
    await server.stop();
  });

  async function compare(script: string, ...args: string[]): Promise<void> {
    const replies = await Promise.all(clients.map((one) => one.ask('EVAL', script, '0', ...args)));
    const [ours, theirs] = replies.map((reply) => reply.toString('latin1'));
    assert.doesNotMatch(theirs, /^-ERR /);
    assert.equal(ours, theirs, script);
  }

  test('values are encoded and returned identically', async () => {
    const property = fc.asyncProperty(luaValue, (value) =>
      compare(`${WITH}
        local value = ${value}
        local packed = cmsgpack.pack(value)
        local _, json = pcall(cjson.encode, value)
        return {json, packed, cmsgpack.pack(cmsgpack.unpack(packed)), {value}}`),
    );
    await fc.assert(property, { numRuns: 400 * EFFORT });
  });

  test('JSON is decoded identically, or rejected with the same error', async () => {
    const script = `
      local json = cjson.new()
      json.decode_invalid_numbers(ARGV[2] == 'true')
      return cmsgpack.pack(pcall(json.decode, ARGV[1]))`;
    const property = fc.asyncProperty(jsonText, fc.boolean(), (text, isLenient) =>
      compare(script, text, `${isLenient}`),
    );
    await fc.assert(property, { numRuns: 800 * EFFORT });
  });

  test('decoded tables have the same iteration order, also after changes', async () => {
    const script = `
      local t = cjson.decode(ARGV[1])
      local before = cmsgpack.pack(t)
      for i = 2, #ARGV do
        local key = tonumber(ARGV[i]) or ARGV[i]
        if t[key] == nil then t[key] = i else t[key] = nil end
      end
      return {before, cmsgpack.pack(t), #t, setmetatable({}, cjson.decode('{"__index":[7]}'))[1]}`;
    const key = fc.stringMatching(/^[a-h]{1,2}$/);
    const object = fc
      .array(key, { maxLength: 80, size: 'max' })
      .map((keys) => `{${keys.map((name, at) => `"${name}":${at}`).join(',')}}`);
    const array = fc.nat(70).map((length) => JSON.stringify(Array.from({ length }, () => [null])));
    const changes = fc.array(fc.oneof(key, fc.nat(70).map(String)), { maxLength: 20, size: 'max' });
    const property = fc.asyncProperty(fc.oneof(object, array), changes, (text, keys) =>
      compare(script, text, ...keys),
    );
    await fc.assert(property, { numRuns: 400 * EFFORT });
  });

  test('numbers are parsed identically, and formatted identically at any precision', async () => {
    const script = `
      local json, seen = cjson.new(), {}
      for _, text in ipairs(ARGV) do
        local number = tonumber(text)
        local line = {number .. '', string.format('%.17g %.17g', number, json.decode(text))}
        for digits = 1, 14 do
          json.encode_number_precision(digits)
          line[#line + 1] = json.encode(number)
        end
        seen[#seen + 1] = table.concat(line, ' ')
      end
      return seen`;
    const texts = fc.array(numberText, { minLength: 1, maxLength: 10 });
    const property = fc.asyncProperty(texts, (given) => compare(script, ...given));
    await fc.assert(property, { numRuns: 300 * EFFORT });
  });

  test('strings and tables survive the reuse of freed blocks', async () => {
    const property = fc.asyncProperty(fc.nat(), (seed) => compare(CHURN, `${seed}`));
    await fc.assert(property, { numRuns: 5 * EFFORT });
  });

  test.each(WRAPPED_CALLS)('integers beyond 32 bits: %s', async (call) => {
    for (const x of BOUNDARIES)
      await compare(`local x = ${x} return cmsgpack.pack(pcall(${call}))`);
  });
});
