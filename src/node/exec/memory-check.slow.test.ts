/** Running out of memory never leaves a command, a transaction or a script half-applied. */
import { describe, expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient } from '../../../test/harness/wire-client.ts';
import { COMMANDS } from '../commands/index.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const MIB = 1024 ** 2;
const words = (request: string): string[] => request.split(' ');

const DATA = [
  ...['SET s 10', 'HSET h f 1 g 2', 'SADD set a b', 'RPUSH l a b c', 'ZADD z 1 a 2 b'],
  ...['XADD x 1 f v', 'XADD x 2 f v', 'XGROUP CREATE x g 0', 'HEXPIRE h 999 FIELDS 1 g'],
  'XREADGROUP GROUP g c COUNT 1 STREAMS x >',
];
const KEYS = ['s', 'h', 'set', 'l', 'z', 'x', 'new', 'new2', 'job'];
const REFUSED: unknown = expect.stringMatching(/^-(OOM|EXECABORT) /);

/** A valid request on `DATA` for every command that writes. */
const WRITES = `
  SET new v|SETNX new v|SETEX new 99 v|PSETEX new 99000 v|GETSET new v|GETDEL s|GETEX s EX 99|APPEND new v
  SETRANGE new 99 v|MSET new v new2 v|MSETNX new v new2 v|MSETEX 2 new v new2 v EX 99|INCR new|DECR new
  INCRBY new 2|DECRBY new 2|INCRBYFLOAT new 2|INCREX new|DELEX s|DELIFEQ s 10|SETBIT new 9 1
  BITFIELD new SET u8 0 1|BITOP NOT new s|DEL s|UNLINK s|RENAME h new|RENAMENX s new|COPY z new
  EXPIRE s 99|PEXPIRE s 99000|EXPIREAT s 9999999999|PEXPIREAT s 9999999999000|PERSIST s|RESTORE new 0
  RESTORE-ASKING new 0|HSET new f v g v|HMSET new f v|HSETNX new f v|HDEL h f|HINCRBY h n 1
  HINCRBYFLOAT h n 1|HEXPIRE h 99 FIELDS 1 f|HPEXPIRE h 99000 FIELDS 1 f|HEXPIREAT h 9999999999 FIELDS 1 f
  HPEXPIREAT h 9999999999000 FIELDS 1 f|HPERSIST h FIELDS 1 g|HGETDEL h FIELDS 1 f
  HGETEX h EX 99 FIELDS 1 f|HSETEX new EX 99 FIELDS 1 f v|SADD new a|SREM set a|SMOVE set new a|SPOP set
  SINTERSTORE new set|SUNIONSTORE new set|SDIFFSTORE new set|ZADD new 1 a|ZINCRBY new 1 a|ZREM z a
  ZRANGESTORE new z 0 -1|ZREMRANGEBYRANK z 0 0|ZREMRANGEBYSCORE z 1 1|ZREMRANGEBYLEX z - +|ZPOPMIN z
  ZPOPMAX z|ZMPOP 1 z MIN|ZUNIONSTORE new 1 z|ZINTERSTORE new 1 z|ZDIFFSTORE new 1 z|BZPOPMIN z 1
  BZPOPMAX z 1|BZMPOP 1 1 z MIN|LPUSH new a|RPUSH new a|LPUSHX l a|RPUSHX l a|LPOP l|RPOP l|LSET l 0 v
  LREM l 0 a|LTRIM l 1 1|LINSERT l BEFORE b v|LMOVE l new LEFT LEFT|RPOPLPUSH l new|LMPOP 1 l LEFT
  BLPOP l 1|BRPOP l 1|BLMOVE l new LEFT LEFT 1|BRPOPLPUSH l new 1|BLMPOP 1 1 l LEFT|SORT l ALPHA STORE new
  XADD new 1 f v|XDEL x 1|XTRIM x MAXLEN 1|XSETID x 9|XGROUP CREATE x other 0|XGROUP SETID x g 2
  XGROUP DESTROY x g|XGROUP CREATECONSUMER x g d|XGROUP DELCONSUMER x g c|XREADGROUP GROUP g d STREAMS x >
  XACK x g 1|XCLAIM x g d 0 1|XAUTOCLAIM x g d 0 0|PFADD new a|PFMERGE new new2
  GEOADD new 1 1 a|GEOSEARCHSTORE new z FROMMEMBER a BYRADIUS 1 km|GEORADIUS z -180 -85.05 9 km STORE new
  GEORADIUSBYMEMBER z a 1 km STORE new`
  .trim()
  .split(/\||\n +/)
  .map(words);
/** These would free the memory, use other databases, need a token, or cannot run in scripts. */
const NOT_TRIED = /^(flush|swapdb|move|lease\.|function)/;

const SPECS = new Map(
  COMMANDS.flatMap(({ subcommands, ...spec }) =>
    subcommands === undefined
      ? [[spec.name, spec] as const]
      : subcommands.map((one) => [`${spec.name} ${one.name}`, one] as const),
  ),
);
const nameOf = ([first, second]: readonly string[]): string =>
  (first === 'XGROUP' ? `${first} ${second}` : first).toLowerCase();

async function startNode(memoryBytes = 4 * MIB) {
  const running = await startCacheNode({ memoryBytes, policy: 'noeviction' });
  const client = await WireClient.to(running.port);
  type Request = ReadonlyArray<string | Uint8Array>;
  const ask = async (...request: Request): Promise<string> => String(await client.ask(...request));
  let filled = 0;
  return {
    node: running.node,
    client,
    ask,
    exec: async (...requests: Request[]) =>
      String((await client.exchange([['MULTI'], ...requests, ['EXEC']])).at(-1)),
    async fill(): Promise<void> {
      for (let isFull = false; !isFull;) {
        const sets = Array.from({ length: 200 }, () => ['SET', `f${filled++}`, 'x'.repeat(1000)]);
        isFull = (await client.exchange(sets)).some((reply) => reply.includes('-OOM'));
      }
    },
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await running[Symbol.asyncDispose]();
    },
  };
}

test('every write command has a request here', () => {
  const writes = [...SPECS]
    .filter(([, { flags }]) => flags.includes('write'))
    .map(([name]) => name);
  const named = new Set(WRITES.map(nameOf));
  const missing = writes.filter((name) => !named.has(name) && !NOT_TRIED.test(name));
  expect(missing, 'add a request to WRITES in this file').toEqual([]);
});

test('a full node rejects only denyoom commands, and only before the first write', async () => {
  await using full = await startNode();
  const { client, ask, exec } = full;
  await ask('SET', 's', 'v');
  const dump = (await client.ask('DUMP', 's')).subarray('$13\r\n'.length, -2);
  await full.fill();
  const setUp = `#!lua flags=allow-oom
    redis.call('DEL', unpack(KEYS)) redis.call('SET', 'job', 1)
    ${DATA.map((line) => `redis.call('${words(line).join("','")}')`).join(' ')}`;
  const afterWrite = "redis.call('DEL', 'job') return redis.call(unpack(ARGV))";
  const beforeWrite =
    "local reply = redis.call(unpack(ARGV)) redis.call('DEL', 'job') return reply";
  for (const given of WRITES) {
    const request = given[0].startsWith('RESTORE') ? [...given, dump] : given;
    const isDenied = SPECS.get(nameOf(given))?.flags.includes('denyoom') === true;
    const ways: Array<[string, boolean, () => Promise<string>]> = [
      ['directly', isDenied, async () => ask(...request)],
      ['in a transaction', isDenied, async () => exec(['DEL', 'job'], request)],
      ['as a first write', isDenied, async () => ask('EVAL', beforeWrite, '0', ...request)],
      ['after a write', false, async () => ask('EVAL', afterWrite, '0', ...request)],
    ];
    for (const [way, isRefused, send] of ways) {
      expect(await ask('EVAL', setUp, `${KEYS.length}`, ...KEYS)).toBe('$-1\r\n');
      const { changes } = full.node;
      const reply = await send();
      const name = `${given.join(' ')} ${way}`;
      if (isRefused) expect([reply, full.node.changes], name).toEqual([REFUSED, changes]);
      else expect(reply, name).not.toMatch(/^-[A-Z]/m);
    }
  }
  expect(full.node.atomic.interruptions.all).toEqual([]);
});

describe('on a full node', () => {
  test('a transaction that was queued earlier is rejected as a whole', async () => {
    await using full = await startNode();
    await using other = await WireClient.to(full.node.address.port);
    await other.exchange(['SADD from a', 'MULTI', 'SREM from a', 'SADD to a'].map(words));
    await full.fill();
    expect(String(await other.ask('EXEC'))).toMatch(/^-EXECABORT .*: OOM /);
    expect(await full.ask('SCARD', 'from')).toBe(':1\r\n');
  });

  test('a rejected script also fails the later writes of its transaction', async () => {
    await using full = await startNode();
    await full.ask('SADD', 'from', 'a');
    await full.fill();
    const add = ['EVAL', "return redis.call('SADD', 'to', 'a')", '0'];
    expect(await full.exec(add, words('SREM from a'))).toMatch(/^\*2\r\n-OOM .*\r\n-OOM /);
    expect(await full.exec(words('SREM from a'), add)).toBe('*2\r\n:1\r\n:1\r\n');
  });

  test('the flags of a script decide whether it starts', async () => {
    await using full = await startNode();
    await full.fill();
    const run = async (flags: string) => full.ask('EVAL', `#!lua flags=${flags}\nreturn 1`, '0');
    expect(await run('')).toMatch(/^-OOM /);
    expect(await run('allow-oom')).toBe(':1\r\n');
    expect(await run('no-writes')).toBe(':1\r\n');
  });

  test('values larger than the headroom can be renamed, extended and shrunk', async () => {
    await using full = await startNode(16 * MIB);
    await full.ask('SETRANGE', 'string', `${3 * MIB}`, 'x');
    const add = "for i = 1, 30000 do redis.call(ARGV[1], KEYS[1], i, ('m'):rep(50) .. i) end";
    await full.ask('EVAL', add, '1', 'z', 'ZADD');
    await full.ask('EVAL', add, '1', 'set', 'SADD');
    await full.fill();
    expect(await full.exec(words('RENAME string s'), words('RENAME z y'))).toBe(
      '*2\r\n+OK\r\n+OK\r\n',
    );
    const append = "redis.call('DEL', 'f1') return redis.call('APPEND', 's', ('x'):rep(999))";
    expect(await full.ask('EVAL', append, '0')).toBe(`:${3 * MIB + 1000}\r\n`);
    await full.fill();
    expect(await full.ask('ZREMRANGEBYRANK', 'y', '0', '1999')).toBe(':2000\r\n');
    await full.fill();
    expect(await full.ask('SPOP', 'set', '600')).toMatch(/^\*600\r\n/);
    expect(await full.exec(words('ZCARD y'), words('SCARD set'))).toBe(
      '*2\r\n:28000\r\n:59400\r\n',
    );
  });

  test('scripts that add data fail before their first write, but deletes still work', async () => {
    await using full = await startNode();
    await full.ask('RPUSH', 'from', ...Array.from({ length: 500 }, () => 'job'));
    await full.fill();
    const move = "redis.call('RPUSH', 'to', redis.call('LPOP', 'from'):rep(3000))";
    const replies = await full.client.exchange(
      Array.from({ length: 500 }, () => ['EVAL', move, '0']),
    );
    const moved = replies.filter((reply) => !reply.includes('-OOM')).length;
    expect(moved).toBeGreaterThan(30);
    expect(moved).toBeLessThan(100);
    const lengths = await full.exec(words('LLEN from'), words('LLEN to'), words('DEL to'));
    expect(lengths).toBe(`*3\r\n:${500 - moved}\r\n:${moved}\r\n:1\r\n`);
    expect(await full.ask('EVAL', move, '0')).toBe('$-1\r\n');
  });

  test('a script that writes endlessly is stopped at the headroom, and reported', async () => {
    await using full = await startNode();
    const endless = "for i = 1, 1e9 do redis.call('SET', i, ('x'):rep(1000)) end";
    expect(await full.ask('EVAL', endless, '0')).toMatch(/^-OOM /);
    expect(full.node.engine.usedBytes).toBeLessThan(5.25 * MIB);
    expect(full.node.atomic.interruptions.all).toEqual([
      { tenant: 'default', cause: 'memory', count: 1 },
    ]);
  });

  test('the full headroom is still available after maxmemory is lowered', async () => {
    await using full = await startNode(16 * MIB);
    await full.ask('RPUSH', 'from', 'job');
    await full.fill();
    await full.ask('CONFIG', 'SET', 'maxmemory', '2mb');
    const move = "return redis.call('RPUSH', 'to', redis.call('LPOP', 'from'))";
    expect(await full.ask('EVAL', move, '0')).toBe(':1\r\n');
  });
});

test('a write of any size is all-or-nothing, however much memory is free', async () => {
  await using node = await startNode();
  const pairs = (count: number, bytes: number): string[] =>
    Array.from({ length: count }, (_, at) => [`k${at}`, 'x'.repeat(bytes)]).flat();
  for (const count of [3, 50, 700, 9000, 70_000]) {
    for (const bytes of [1, 300, 20_000, 900_000].filter((it) => it * count < 20 * MIB)) {
      const name = `${count} of ${bytes} bytes`;
      const all = pairs(count, bytes);
      const sets = Array.from({ length: count }, (_, at) => ['SET', all[at * 2], all[1]]);
      for (const requests of [
        [['MSET', ...all]],
        [['HSET', 'h', ...all]],
        [['MULTI'], ...sets, ['EXEC']],
      ]) {
        await node.ask('FLUSHALL');
        const reply = String((await node.client.exchange(requests)).at(-1));
        const size = await node.ask(...(requests[0][0] === 'HSET' ? ['HLEN', 'h'] : ['DBSIZE']));
        expect(size, `${requests[0][0]} ${name}`).toBe(`:${reply.startsWith('-') ? 0 : count}\r\n`);
      }
    }
  }
  for (const request of ['COPY big other', 'SETRANGE other 2500000 x', 'BITOP NOT other big']) {
    await node.client.exchange(['FLUSHALL', 'SETRANGE big 2500000 x'].map(words));
    expect(await node.exec(words(request), words('DEL big')), request).toMatch(/^-EXECABORT /);
  }
});

test("a tenant's quota is treated like the node's memory", () => {
  const world = new NodeWorld({ knowsTenants: false });
  world.reportTenants({ policy: 'noeviction', maxMemoryBytes: MIB });
  world.run(1000);
  const ask = (...request: string[]): string => {
    world.request(...request);
    world.run(request[0] === 'EVAL' ? 500 : 1);
    return world.received.splice(0).join('');
  };
  ask('RPUSH', '{q}from', 'a', 'b');
  let filled = 0;
  while (filled < 2000 && ask('SET', `f${filled}`, 'x'.repeat(1000)) === '+OK\r\n') filled++;
  expect(filled).toBeLessThan(1050);
  const move = "return redis.call('RPUSH', KEYS[2], redis.call('LPOP', KEYS[1]):rep(30000))";
  expect(ask('EVAL', move, '2', '{q}from', '{q}to')).toBe(':1\r\n');
  ask('MULTI');
  ask('LPOP', '{q}from');
  expect(ask('RPUSH', '{q}to', 'b')).toMatch(/^-OOM /);
  expect(ask('EXEC')).toMatch(/^-EXECABORT /);
  expect(ask('LLEN', '{q}from')).toBe(':1\r\n');
});
