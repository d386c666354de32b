/** What outlasts a script: in its machine, and beyond it. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient } from '../../../test/harness/wire-client.ts';

test('removing a library is not timed as a part of the last script', async () => {
  let nowUs = 1;
  await using running = await startCacheNode({}, { monotonicUs: () => nowUs });
  await using client = await WireClient.to(running.port);
  const library = `#!lua name=many
    for i = 1, 12000 do redis.register_function('f' .. i, function() return i end) end`;
  running.node.runtime.processor.usedUs = () => nowUs;
  await client.ask('FUNCTION', 'LOAD', library);
  expect(String(await client.ask('FCALL', 'f1', '0'))).toBe(':1\r\n');
  nowUs += 3600e6;
  expect(String(await client.ask('FUNCTION', 'DELETE', 'many'))).toBe('+OK\r\n');
});

test("an instance of cjson in a library's variable keeps its own settings", async () => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  const library = `#!lua name=json
    local kept
    redis.register_function('third', function(_, digits)
      if not kept then kept = cjson.new() kept.encode_number_precision(3) end
      local own = cjson.new()
      own.encode_number_precision(tonumber(digits[1]))
      collectgarbage()
      return table.concat({kept.encode(1 / 3), own.encode(1 / 3), cjson.new().encode(1 / 3)}, ' ')
    end)`;
  await client.ask('FUNCTION', 'LOAD', library);
  for (const digits of [1, 2, 5]) {
    expect(String(await client.ask('FCALL', 'third', '0', `${digits}`))).toContain(
      `\n0.333 0.${'3'.repeat(digits)} 0.${'3'.repeat(14)}\r`,
    );
  }
});

test('math.random continues its sequence in a new machine, and after a seed', async () => {
  const drawAfter = async (between: readonly string[]) => {
    await using running = await startCacheNode();
    await using client = await WireClient.to(running.port);
    const draw = async () => String(await client.ask('EVAL', 'return math.random(1e9)', '0'));
    const first = await draw();
    await client.ask(...between);
    return [first, await draw()];
  };
  const expected = await drawAfter(['PING']);
  expect(expected[0]).not.toBe(expected[1]);
  for (const between of [
    ['SCRIPT', 'FLUSH'],
    ['EVAL', "return #('x'):rep(2 ^ 24)", '0'],
    ['EVAL', 'math.randomseed(5) return math.random(9)', '0'],
  ])
    expect(await drawAfter(between)).toEqual(expected);
});

test.each(['cjson', 'cjson.new()'])(
  'a setter of %s keeps the arguments before a wrong one',
  async (json) => {
    await using running = await startCacheNode();
    await using client = await WireClient.to(running.port);
    const script = `local json = ${json} pcall(json.encode_sparse_array, true, 5, 'x')
    json.encode_invalid_numbers('null') return json.encode({[100] = 0 / 0})`;
    expect(String(await client.ask('EVAL', script, '0'))).toContain('{"100":null}');
  },
);
