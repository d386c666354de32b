import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createRuntime } from '../../../src/base/runtime/node/index.ts';
import { NODE_SETTINGS } from '../../../src/node/index.ts';
import { startCacheNode, type RunningNode } from '../../harness/cache-node.ts';
import { exchange } from '../../harness/cachectl.ts';
import {
  redisServerIsMissing,
  startRedisServer,
  type RedisServer,
} from '../../harness/redis-server.ts';
import { WireClient } from '../../harness/wire-client.ts';
import { NUMBERS, SCRIPTS, SEARCHING } from './examples.ts';

let node: RunningNode;
let client: WireClient;

beforeAll(async () => {
  node = await startCacheNode({});
  client = await WireClient.to(node.port);
});

afterAll(async () => {
  await client[Symbol.asyncDispose]();
  await node[Symbol.asyncDispose]();
});

const run = async (script: string, ...args: string[]): Promise<string> =>
  String(await client.ask('EVAL', script, '0', ...args));

describe.skipIf(redisServerIsMissing())('compared with redis-server', () => {
  let server: RedisServer;
  let redis: WireClient;

  beforeAll(async () => {
    server = await startRedisServer();
    redis = await WireClient.to(server.port);
  });

  afterAll(async () => {
    await redis[Symbol.asyncDispose]();
    await server.stop();
  });

  test.each([2, 3])('scripts give the same replies in RESP%i', async (version) => {
    const both = [redis, client];
    for (const one of both) await one.ask('HELLO', `${version}`);
    const replies = await Promise.all(
      both.map((one) =>
        one.exchange(SCRIPTS.map((script) => ['EVAL', script, '2', 'k1', 'k2', 'a1', '7'])),
      ),
    );
    const [theirs, ours] = replies.map((each) =>
      each.map((reply, index) => [SCRIPTS[index], reply.toString('latin1')]),
    );
    expect(ours).toEqual(theirs);
    for (const one of both) await one.ask('HELLO', '2');
  });

  test('no script sees what an earlier one has done to KEYS and ARGV', async () => {
    const edit = fc.constantFrom(
      ...['', 't[1] = nil', 't[2] = {}', 't[#t + 1] = "x"', 't.x = 1', 't.x = 1 t.x = nil'],
      ...['t[9] = 1', 't[0.5] = 1', 'table.remove(t)', 'table.insert(t, 1, "x")', 'error("x")'],
      ...['setmetatable(t, {__index = function() return "x" end})', 'setmetatable({}, t)'],
      ...['collectgarbage()', 'collectgarbage("step")', 'for i = 1, 3000 do local _ = {i} end'],
    );
    const words = fc.array(fc.string({ maxLength: 60 }), { maxLength: 3 });
    const script = fc.tuple(fc.array(edit, { maxLength: 3 }), words, words);
    const scriptOf = (edits: string[]): string => `local seen = {}
      for _, t in ipairs({KEYS, ARGV}) do
        for key, value in pairs(t) do seen[#seen + 1] = {tostring(key), value} end
        seen[#seen + 1] = {#t, type(getmetatable(t)), type(t.y)}
        pcall(function() ${edits.join(' ')} end)
      end
      return seen`;
    await fc.assert(
      fc.asyncProperty(fc.array(script, { minLength: 20, maxLength: 40 }), async (scripts) => {
        const requests = scripts.map(([edits, keys, args]) => [
          ...['EVAL', scriptOf(edits), `${keys.length}`],
          ...[...keys, ...args],
        ]);
        const [theirs, ours] = await Promise.all(
          [redis, client].map((one) => one.exchange(requests)),
        );
        expect(ours.map(String)).toEqual(theirs.map(String));
      }),
    );
  });

  test('Lua patterns give the same matches', async () => {
    const piece = fc.constantFrom(
      ...['a', 'b', '.', '%a', '%d', '%s', '%w', '%x', '%p', '%u', '%l', '%c', '%z', '%A', '%D'],
      ...['[ab]', '[^a]', '[a-c]', '[%d-]', '[]x]', '[^]]', '(', ')', '()', '*', '+', '-', '?'],
      ...['^', '$', '%', '%1', '%2', '%b()', '%bab', '%f[%a]', '%f[%W]', '[', ']', '%%', 'x', ' '],
    );
    const pattern = fc.array(piece, { maxLength: 8 }).map((pieces) => pieces.join(''));
    const letters = [
      'a',
      'b',
      'c',
      'x',
      '1',
      '2',
      ' ',
      '(',
      ')',
      '.',
      '%',
      '-',
      'A',
      '\0',
      '\xff',
      ']',
    ];
    const text = fc.string({ unit: fc.constantFrom(...letters), maxLength: 14 });
    const replacement = fc.constantFrom('R', '<%0>', '%1', '%2', '%', '%%x', 'a%');
    const property = fc.asyncProperty(
      text,
      pattern,
      fc.integer({ min: -6, max: 9 }),
      replacement,
      async (...given) => {
        const args = given.map((one) => Buffer.from(`${one}`, 'latin1'));
        const request = ['EVAL', SEARCHING, '0', ...args];
        const [theirs, ours] = await Promise.all([redis, client].map((one) => one.ask(...request)));
        expect(ours.toString('latin1')).toBe(theirs.toString('latin1'));
      },
    );
    await fc.assert(property, { numRuns: 600 });
  });

  test('numbers are parsed and formatted identically', async () => {
    const piece = fc.constantFrom(
      ...['0', '1', '7', '9', '12', '005', '99999999', '.', '.', 'e', 'E', '-', '+', 'e-', 'e+'],
      ...['0x', 'f', 'a', 'p', 'inf', 'nan', 'infinity', ' ', 'z'],
    );
    const text = fc.oneof(
      fc.array(piece, { minLength: 1, maxLength: 6 }).map((pieces) => pieces.join('')),
      fc.double().map(String),
      fc.bigInt({ min: -(2n ** 65n), max: 2n ** 65n }).map(String),
      fc.tuple(fc.integer(), fc.integer({ min: -330, max: 330 })).map((parts) => parts.join('e')),
    );
    const property = fc.asyncProperty(
      fc.array(text, { minLength: 1, maxLength: 8 }),
      async (given) => {
        const request = ['EVAL', NUMBERS, '0', ...given];
        const [theirs, ours] = await Promise.all([redis, client].map((one) => one.ask(...request)));
        expect(ours.toString('latin1')).toBe(theirs.toString('latin1'));
      },
    );
    await fc.assert(property, { numRuns: 300 });
  });

  test('SELECT in a script does not affect the connection', async () => {
    const requests = [
      ['EVAL', 'redis.call("select", 1) return redis.call("set", "own", "in 1")', '0'],
      ...[['GET', 'own'], ['MULTI'], ['EVAL', 'return redis.call("select", 1)', '0']],
      ...[['GET', 'own'], ['EXEC'], ['SELECT', '1'], ['GET', 'own'], ['SELECT', '0']],
    ];
    const [theirs, ours] = await Promise.all(
      [redis, client].map(async (one) => (await one.exchange(requests)).map(String)),
    );
    expect(ours).toEqual(theirs);
    expect(ours[1]).toBe('$-1\r\n');
  });

  test('EVALSHA and SCRIPT give the same replies', async () => {
    const sha = String(await redis.ask('SCRIPT', 'LOAD', 'return ARGV[1]')).slice(5, 45);
    const requests = [
      ...[
        ['EVALSHA', sha, '0', 'x'],
        ['SCRIPT', 'LOAD', 'return ARGV[1]'],
        ['SCRIPT', 'LOAD', 'x x'],
      ],
      ...[
        ['EVALSHA', sha, '0', 'x'],
        ['EVALSHA_RO', sha.toUpperCase(), '0', 'x'],
        ['EVALSHA', 'x', '0'],
      ],
      ...[
        ['SCRIPT', 'EXISTS', sha, 'x'],
        ['SCRIPT', 'KILL'],
        ['SCRIPT', 'FLUSH', 'x'],
        ['SCRIPT', 'X'],
      ],
      ...[
        ['EVAL_RO', 'return redis.call("set", "a", 1)', '0'],
        ['EVAL', 'x', '5'],
        ['EVAL', 'x', '-1'],
      ],
      ...[
        ['EVAL', 'x', 'x'],
        ['COMMAND', 'GETKEYS', 'EVAL', 'x', '1', 'a', 'b'],
        ['SCRIPT', 'FLUSH'],
      ],
      ['EVALSHA', sha, '0', 'x'],
    ];
    await redis.ask('SCRIPT', 'FLUSH');
    for (const request of requests) {
      const [theirs, ours] = await Promise.all([redis, client].map((one) => one.ask(...request)));
      expect([request, String(ours)]).toEqual([request, String(theirs)]);
    }
  });
});

test('an endless script times out, even if it catches errors @all', async () => {
  const endless = [
    'while true do end',
    'while true do pcall(function() while true do end end) end',
    'return ("x"):rep(30):find(("x*"):rep(30) .. "y")',
    'return coroutine.wrap(function() while true do end end)()',
    // Time spent inside the interpreter's library functions.
    'return string.rep("", 2 ^ 31 - 1)',
    'local t = {} for i = 1, 1e6 do t[i] = i end for i = 1, 1e9 do table.insert(t, 1, i) end',
    'local t = {} for i = 1, 1e6 do t[i] = i end while true do table.sort(t) end',
    'local s = ("x"):rep(4e6) while true do local t = s .. 1 end',
    'local s = ("x"):rep(1e7) while true do local t = s:upper() end',
    // Few Lua instructions, but the nested tables expand to a billion values.
    ...['cjson.encode(t)', 'cmsgpack.pack(t)', 't'].map(
      (wide) =>
        `local t = {1} for i = 1, 9 do local u = {} for j = 1, 10 do u[j] = t end t = u end return ${wide}`,
    ),
  ];
  await using own = await startCacheNode({ scriptMsMax: NODE_SETTINGS.scriptMsMax });
  await using asking = await WireClient.to(own.port);
  const ask = async (script: string): Promise<string> =>
    String(await asking.ask('EVAL', script, '0'));
  for (const script of endless)
    expect(await ask(script)).toMatch(/^-ERR the script took longer than /);
  expect(await ask('return 1')).toBe(':1\r\n');
});

test('time in which the node had no CPU does not count toward the script timeout', async () => {
  const { clock } = createRuntime();
  let heldUpUs = 0;
  let isRunning = (): boolean => false;
  const monotonicUs = (): number => {
    if (isRunning()) heldUpUs += 700_000;
    return clock.monotonicUs() + heldUpUs;
  };
  await using own = await startCacheNode({ scriptMsMax: 100 }, { monotonicUs });
  isRunning = () => own.node.scripts.isRunning;
  await using asking = await WireClient.to(own.port);
  const ask = async (script: string): Promise<string> =>
    String(await asking.ask('EVAL', script, '1', 'key'));
  expect(await ask('return redis.call("incr", KEYS[1])')).toBe(':1\r\n');
  expect(await ask('for i = 1, 1e5 do end return redis.call("incr", KEYS[1])')).toBe(':2\r\n');
  expect(heldUpUs).toBeGreaterThan(1_000_000);
  expect(await ask('while true do end')).toMatch(/^-ERR the script took longer than 100 ms/);
});

test('no script blocks a node for much longer than the timeout @all', async () => {
  const scriptMsMax = 100;
  const { processor } = createRuntime();
  await using own = await startCacheNode({ scriptMsMax });
  await using asking = await WireClient.to(own.port);
  for (let from = 0; from < 1e5; from += 1e4) {
    const keys = 'for i = ARGV[1], ARGV[1] + 9999 do redis.call("set", "key" .. i, 1) end';
    await asking.ask('EVAL', keys, '0', `${from}`);
  }
  await asking.ask('MSET', 'a', 'ab'.repeat(5000), 'b', 'ba'.repeat(5000));
  const text = 'local s = ("<a>"):rep(3e6)';
  const numbers = 'local t = {} for i = 1, 1e5 do t[i] = i % 1009 end';
  for (const script of [
    'while true do redis.call("keys", "none*") end',
    'while true do redis.pcall("lcs", "a", "b", "len") end',
    `${text} while true do cjson.encode(s) end`,
    `${text} s = '"' .. s .. '"' while true do cjson.decode(s) end`,
    `${text} while true do redis.sha1hex(s) end`,
    `${text} while true do pcall(loadstring, s) end`,
    `${text} while true do s:gsub("a", "bb") end`,
    `${text} while true do local t = {[s .. #s] = 1} end`,
    `${numbers} while true do pcall(table.sort, t, function() return true end) end`,
    `${numbers} while true do table.insert(t, 1, 1) end`,
    `${numbers} while true do table.concat(t, ",") end`,
    `${numbers} while true do cmsgpack.unpack(cmsgpack.pack(t)) end`,
    'local function f() return coroutine.wrap(f)() end while true do pcall(f) end',
  ]) {
    // Page faults and GC slow down only some runs. A missing timeout check slows down all.
    let usedMs = Infinity;
    for (let attempt = 0; attempt < 5 && usedMs >= scriptMsMax + 50; attempt++) {
      const beganUs = processor.usedUs();
      const reply = String(await asking.ask('EVAL', script, '0'));
      usedMs = (processor.usedUs() - beganUs) / 1000;
      expect(reply, script).toMatch(/^-ERR the script took longer/);
    }
    expect(usedMs, script).toBeLessThan(scriptMsMax + 50);
  }
});

test('cjson decodes long strings completely, wherever their escapes are', async () => {
  await using own = await startCacheNode();
  await using asking = await WireClient.to(own.port);
  const script = 'return redis.sha1hex(cjson.decode(ARGV[1])[2]) == redis.sha1hex(ARGV[2])';
  for (const length of [65_535, 65_536, 65_537, 200_000]) {
    const long = 'abc'.repeat(length).slice(0, length);
    for (const text of [long, `${long}\n`, `"${long}\u0001${long}`]) {
      const reply = await asking.ask('EVAL', script, '0', JSON.stringify(['a', text]), text);
      expect(String(reply), `${length} of ${text.length}`).toBe(':1\r\n');
    }
  }
});

test('a script that exceeds the memory limit fails, and the next one gets a fresh interpreter', async () => {
  await using own = await startCacheNode();
  await using asking = await WireClient.to(own.port);
  const ask = async (script: string): Promise<string> =>
    String(await asking.ask('EVAL', script, '0'));
  const greedy = [
    'return string.rep("x", 1e9)',
    'local t = {} for i = 1, 1e9 do t[i] = string.rep("x", 1e6) .. i end',
  ];
  for (const script of greedy)
    expect(await ask(script)).toMatch(/^-ERR the script has used too much/);
  // One string that is repeated many times in the output.
  for (const many of ['cjson.encode(t)', 'cmsgpack.pack(t)', 't']) {
    const script = `local t, s = {}, ("x"):rep(1e7) for i = 1, 5000 do t[i] = s end return ${many}`;
    expect(await ask(script)).toMatch(/^-ERR .*memory/);
  }
  expect(await ask('return 1')).toBe(':1\r\n');
});

test('a host exception fails the script, and the next one gets a fresh interpreter', async () => {
  await using other = await startCacheNode();
  await using asking = await WireClient.to(other.port);
  const logged: string[] = [];
  other.node.runtime.log.write = (level, words) => {
    if (level === 'warn') throw new TypeError('the log is full');
    logged.push(words);
  };
  const failing = 'pcall(redis.log, redis.LOG_WARNING, "x") return redis.call("incr", KEYS[1])';
  const replies = await asking.exchange([
    ['EVAL', failing, '1', 'count'],
    ...[['MULTI'], ['INCR', 'count'], ['EVAL', failing, '1', 'count'], ['EXEC']],
    ['EVAL', 'return redis.call("incr", KEYS[1])', '1', 'count'],
  ]);
  const broken = '-ERR the script crashed the Lua interpreter: the log is full\r\n';
  expect(replies.map(String)).toEqual([
    ...[broken, '+OK\r\n', '+QUEUED\r\n', '+QUEUED\r\n', `*2\r\n:1\r\n${broken}`],
    ':2\r\n',
  ]);
  const reported = 'a script crashed the Lua interpreter: TypeError: the log is full';
  expect(logged.map((words) => words.split('\n')[0])).toEqual([reported, reported]);
});

test('`server` is an alias of `redis`, in scripts and in functions', async () => {
  expect(await run("return {server.call('PING'), server == redis}")).toBe('*2\r\n+PONG\r\n:1\r\n');
  expect(await run('server.call = nil')).toContain('readonly table');
  const code = "server.register_function('ping', function() return server.call('PING') end)";
  await client.ask('FUNCTION', 'LOAD', `#!lua name=valkey\n${code}`);
  expect(String(await client.ask('FCALL', 'ping', '0'))).toBe('+PONG\r\n');
  await client.ask('FUNCTION', 'DELETE', 'valkey');
});

test('no state leaks from one script to the next', async () => {
  const changes = [
    ...['KEYS.left = 1', 'pcall(table.insert, string, "x")', 'pcall(rawset, _G, "left", 1)'],
    ...['pcall(function() getmetatable("").left = 1 end)', 'getmetatable("").__index = {}'],
    ...['getmetatable(_G).__index = nil', 'select(2, pairs(_G)).left = 1', 'cjson.encode = nil'],
    ...['setmetatable(getmetatable(""), {})', 'cjson.encode_number_precision(1)'],
    ...['cjson.encode_invalid_numbers(true)', 'math.randomseed(5)', 'collectgarbage("stop")'],
    ...['local o = setmetatable({}, getmetatable("")) getmetatable(o).__index = nil'],
  ];
  const state = `
    local seen = {cjson.encode(1 / 3), pcall(cjson.encode, 1 / 0), ("x"):rep(2), #KEYS}
    for _, of in ipairs({_G, string, getmetatable(""), getmetatable(_G), KEYS}) do
      local names = {}
      for name in pairs(of) do names[#names + 1] = tostring(name) end
      table.sort(names)
      seen[#seen + 1] = table.concat(names, " ")
    end
    return seen`;
  const before = await run(state);
  for (const change of changes) {
    await run(change);
    expect([change, await run(state)]).toEqual([change, before]);
  }
  await run('math.randomseed(5)');
  const drawn = await run('return math.random(1e9)');
  await run('math.randomseed(5)');
  expect(await run('return math.random(1e9)')).not.toBe(drawn);
});

test('Lua numbers are passed to commands as in Redis 7.4', async () => {
  const texts = {
    '0.1': '0.1',
    '1e17': '100000000000000000',
    '-3': '-3',
    '1 / 3': '0.3333333333333333',
    '1e300': '1e+300',
    '1.5e-7': '1.5e-7',
    '0.000012': '0.000012',
    '-1 / 0': '-inf',
    '2 ^ 62': '4611686018427387904',
    '2 ^ 63': '9223372036854776000',
    '1e22': '1e+22',
    '-0': '0',
    '123456.789': '123456.789',
  };
  for (const [number, text] of Object.entries(texts)) {
    const reply = await run(`return redis.call("echo", ${number})`);
    expect([number, reply]).toEqual([number, `$${text.length}\r\n${text}\r\n`]);
  }
  expect(await run('redis.call("del", "sum") return redis.call("incrby", "sum", 1e17)')).toBe(
    ':100000000000000000\r\n',
  );
});

test('the nesting depth of a reply is limited by the Lua stack', async () => {
  const request = 'EVAL "local a = {} a[1] = {a} return a" 0\r\n';
  const reply = await exchange(node.port, request, /limit\r\n$/);
  expect(reply).toMatch(/^(\*1\r\n){7000,8000}-ERR reached lua stack limit\r\n$/);
});

test('a script runs inside a transaction', async () => {
  const replies = await client.exchange([
    ['MULTI'],
    ['EVAL', 'return redis.call("incr", KEYS[1])', '1', 'counted'],
    ['GET', 'counted'],
    ['EXEC'],
  ]);
  expect(String(replies[3])).toBe('*2\r\n:1\r\n$1\r\n1\r\n');
});

test('scripts cached by EVAL are also evicted by total size', async () => {
  await client.ask('SCRIPT', 'FLUSH');
  const large = (number: number) => `return ${number} --${'x'.repeat(3_000_000)}`;
  for (let number = 0; number < 10; number++) {
    expect(await run(large(number))).toBe(`:${number}\r\n`);
  }
  expect(String(await client.ask('INFO', 'memory'))).toMatch(/number_of_cached_scripts:[1-7]\r/);
  expect(await run(large(0))).toBe(':0\r\n');
});
