/** A long script or transaction blocks only its namespace, and partial effects are invisible. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  incr,
  isApplying,
  SECOND,
  spin,
  TENANTS,
  WAIT_MS_MAX,
  withMemory,
  WORK,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import { WarmWorld } from '../../../../../test/harness/simulated/warm-restart.ts';
import { slotOfText } from '../parts.ts';

describe.each(Object.entries(WORK))('during a long %s', (_, workOf) => {
  test('its namespace blocks, and other tenants are served, even during their long work', () => {
    const world = new World();
    const { cluster } = world;
    const [own, other, third] = [
      world.connect('slow'),
      world.connect('other'),
      cluster.connect(world.primary),
    ];
    const runner = world.begin([...workOf(1000), ['GET', SECOND]]);
    own.send(['PING'], ['MGET', FIRST, SECOND], ['INCR', FIRST]);
    third.send(['SET', FIRST, 'mine']);
    expect(cluster.until(() => third.replies.length > 0)).toBeLessThanOrEqual(WAIT_MS_MAX);
    other.send(...workOf(200));
    third.send(evalOf('return redis.call("GET", KEYS[1])'));
    cluster.run(700);
    expect([third.replies, own.replies]).toEqual([['OK', 'mine'], ['PONG']]);
    expect(other.replies.at(-1)).toMatch(/1$/);
    world.untilEnd();
    expect(own.replies).toEqual(['PONG', '1,1', '2']);
    expect(runner.replies.slice(-2)).toEqual([expect.stringMatching(/1$/), '1']);
    expect(world.node().cluster?.tenants.named('slow')?.busyUs).toBeGreaterThan(900_000);
    world.expectReplicated();
  });

  const DISTURBANCES: Record<string, [(world: World) => void, string]> = {
    'a full sync': [(world) => world.forceFullSync(), '1,1'],
    'a switchover': [
      ({ cluster }) => cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id }),
      '1,1',
    ],
    'a restart': [
      ({ cluster, primary }) => {
        const process = cluster.process(primary);
        let hasStopped = false;
        const stop = () => cluster.nodes.get(primary)?.stop(() => (hasStopped = true));
        cluster.simulation.step(process, 'test', stop);
        cluster.until(() => hasStopped);
        process.kill();
        process.start();
      },
      '1,1',
    ],
    'a crash': [
      ({ cluster, primary }) => {
        cluster.process(primary).kill();
        cluster.process(primary).start();
      },
      'other,other',
    ],
    'a failover, after which the node returns': [
      ({ cluster, primary }) => {
        const heal = cluster.cutOff(primary, ['m1', 'n1', 'n2', 'n3', 'x1']);
        cluster.untilFailover(FIRST);
        heal();
      },
      'other,other',
    ],
  };

  test.each(Object.entries(DISTURBANCES))('%s preserves atomicity', (_name, [act, kept]) => {
    const world = new World();
    const runner = world.begin(workOf(3000));
    act(world);
    expect(world.watch(6000)).toEqual([]);
    expect(world.ask(world.connect('slow', 'x1'), ['MGET', FIRST, SECOND])).toBe(kept);
    expect(runner.replies.some((reply) => reply.endsWith('1'))).toBe(kept === '1,1');
    world.expectReplicated();
  });
});

test('a stopping node hands over its last copy, although a script has emptied it for the moment', () => {
  const world = new World(withMemory);
  const { cluster, primary } = world;
  const client = world.connect('slow');
  world.ask(client, ['SET', FIRST, 'old']);
  cluster.process(cluster.nodeOf(FIRST, 'replica')).kill();
  cluster.until(() => cluster.shardOf(FIRST).replicas.length === 0);
  const refill =
    "for i = 1, 300 do redis.call('SET', KEYS[1] .. i, ('x'):rep(5000)) end return 'OK'";
  world.begin([evalOf(`redis.call('DEL', KEYS[1]) ${spin(2000)} ${refill}`)], client);
  cluster.run(200);
  let hasStopped = false;
  const stop = () => world.node().stop(() => (hasStopped = true));
  cluster.simulation.step(cluster.process(primary), 'test', stop);
  cluster.until(() => hasStopped);
  cluster.process(primary).kill();
  cluster.run(3000);
  expect(client.replies).toEqual(['OK', 'closed']);
  expect(world.ask(world.connect('slow', cluster.nodeOf(FIRST)), ['DBSIZE'])).toBe('300');
});

test('commands that take many steps are suspended too, and give their usual results', () => {
  const world = new World(withMemory, 600);
  const { cluster } = world;
  const [slow, other] = TENANTS.map((tenant) => world.connect(tenant));
  const members = Array.from({ length: 9000 }, (_, at) =>
    `${(at * 7919) % 9001}`.padStart(30, '0'),
  );
  const places = members.flatMap((member, at) => [`${at / 1000}`, '1', member]);
  expect(world.ask(slow, ['SADD', '{t}set', ...members])).toBe('9000');
  expect(world.ask(slow, ['GEOADD', '{t}geo', ...places])).toBe('9000');
  const commands = [
    'SORT {t}set ALPHA DESC STORE {t}made',
    'SORT {t}set LIMIT 5 3',
    'GEOSEARCHSTORE {t}made {t}geo FROMLONLAT 0 0 BYRADIUS 5000 km',
    'ZUNIONSTORE {t}made 2 {t}geo {t}set',
    'ZRANGE {t}geo 0 -1',
  ].map((command) => command.split(' '));
  const inScript = ['EVAL', 'return redis.call(unpack(ARGV))', '1', FIRST];
  const made = (): string => world.ask(slow, ['SORT', '{t}made', 'BY', 'nosort']);
  for (const command of commands) {
    const expected = [world.ask(slow, command), made()];
    expect(expected[0]).not.toMatch(/^ERR/);
    for (const requests of [[['MULTI'], command, ['EXEC']], [[...inScript, ...command]]]) {
      if (command.includes('{t}made')) world.ask(slow, ['DEL', '{t}made']);
      world.begin(requests, slow);
      // Another tenant uses the same cursors and buffers in between.
      expect(world.ask(other, ['ZADD', FIRST, '1', 'a'], ['SORT', FIRST, 'ALPHA'])).toBe('a');
      cluster.until(() => slow.replies.length === requests.length);
      expect([slow.replies.splice(0).at(-1), made()], command.join(' ')).toEqual(expected);
      cluster.run(100);
      cluster.until(() => ![...cluster.nodes.values()].some(isApplying));
      world.expectReplicated();
    }
  }
  expect(world.ask(slow, ['DBSIZE'])).toBe('3');
});

describe('a command with very many arguments', () => {
  const pairs = Array.from({ length: 6000 }, (_, at) => [`{t}${at}`, 'v'.repeat(30)]).flat();
  const MSET = ['MSET', FIRST, '1', ...pairs, SECOND, '1'];

  /** Returns once the replica has applied a part of the command. */
  function halfReplicated() {
    const world = new World(withMemory, 5000);
    const replica = world.cluster.nodeOf(FIRST, 'replica');
    const reader = world.connect('slow', replica);
    world.ask(reader, ['READONLY']);
    world.begin([MSET]);
    world.cluster.until(() => isApplying(world.node(replica)));
    return { world, replica, reader };
  }

  test('is suspended, and blocks only its namespace @all', () => {
    const world = new World(withMemory, 5000);
    const [own, other] = TENANTS.map((tenant) => world.connect(tenant));
    const runner = world.begin([MSET, ['DBSIZE']]);
    own.send(['MGET', FIRST, SECOND]);
    expect(world.ask(other, ['INCR', FIRST])).toBe('1');
    expect([own.replies, runner.replies]).toEqual([[], []]);
    world.untilEnd();
    expect([own.replies, runner.replies]).toEqual([['1,1'], ['OK', '6002']]);
  });

  test('is applied in steps by a replica, which serves no reads of half of it', () => {
    const { world, replica, reader } = halfReplicated();
    expect(world.ask(reader, ['MGET', FIRST, SECOND])).toMatch(/^(MOVED|1,1$)/);
    expect(isApplying(world.node(replica))).toBe(true);
    world.cluster.until(() => !isApplying(world.node(replica)));
    world.cluster.run(500);
    expect(world.ask(reader, ['MGET', FIRST, SECOND])).toBe('1,1');
    world.expectReplicated();
  });

  test('is whole on a replica that is fenced while it applies it @all', () => {
    const { world, replica } = halfReplicated();
    const { id, epoch } = world.cluster.shardOf(FIRST);
    const seal = (name: string) => world.node(name).cluster?.replication.seal([id], epoch);
    world.cluster.simulation.step(world.cluster.process(replica), 'test', () => {
      expect(seal(replica)).toEqual(seal(world.primary));
    });
    expect(isApplying(world.node(replica))).toBe(false);
    world.expectReplicated();
  });

  test('is whole after a crash of the primary while the replica applies it @all', () => {
    const { world } = halfReplicated();
    world.cluster.process(world.primary).kill();
    world.cluster.untilFailover(FIRST);
    expect(world.ask(world.connect('slow', 'x1'), ['MGET', FIRST, SECOND])).toBe('1,1');
  });
});

describe('a mutant is caught', () => {
  test('that does not lock the namespace', () => {
    const world = new World((options) => ({ ...options, rules: { locksNamespace: () => false } }));
    world.begin(WORK.transaction(500));
    expect(world.watch(200)).toEqual(['client']);
  });

  test('whose full sync does not wait', () => {
    const replicationRules = { awaitsSuspended: () => false };
    const world = new World((options) => ({
      ...options,
      cluster: { ...(options.cluster ?? assert.fail()), replicationRules },
    }));
    world.begin(WORK.script(3000));
    world.forceFullSync();
    expect(world.watch(3000)).toEqual(['replica']);
  });
});

test('nothing expires for a suspended script, and its keys expire afterwards', () => {
  const world = new World();
  const client = world.connect('slow');
  world.ask(
    client,
    ['SET', FIRST, 'v', 'PX', '300'],
    ['HSETEX', SECOND, 'PX', '300', 'FIELDS', '1', 'f', 'v'],
  );
  const read =
    "redis.call('GET', KEYS[1]), redis.call('HGET', KEYS[2], 'f'), redis.call('PTTL', KEYS[1])";
  world.begin([evalOf(`local a = {${read}} ${spin(800)} return {a, {${read}}}`)], client);
  world.untilEnd();
  expect(client.replies.pop()).toMatch(/^(v,v,\d+),\1$/);
  world.cluster.run(300);
  expect(world.ask(client, ['DBSIZE'])).toBe('0');
});

test("a full node evicts neither a suspended script's keys nor, in their place, another tenant's", () => {
  const world = new World(withMemory);
  const [slow, other] = TENANTS.map((tenant) => world.connect(tenant));
  const fill = (count: number): Request[] =>
    Array.from({ length: count }, (_, at) => ['SET', `{t}${at}`, 'x'.repeat(20_000)]);
  world.ask(slow, ...fill(900));
  const size = "redis.call('DBSIZE')";
  world.begin([evalOf(`local size = ${size} ${spin(1000)} return size - ${size}`)], slow);
  expect(world.ask(other, ...fill(20), ['DBSIZE'])).toBe('20');
  expect(slow.replies).toEqual([]);
  world.untilEnd();
  expect(slow.replies).toEqual(['0']);
});

test('subscribers and blocked clients receive nothing until the script ends', () => {
  const world = new World();
  const [subscriber, popper] = [world.connect('slow', 'x1'), world.connect('slow')];
  const local = world.connect('slow');
  Object.assign(world.node().settings, { keyspaceEvents: 'El' });
  world.node().settingsChanged();
  world.ask(subscriber, ['SUBSCRIBE', 'news']);
  world.ask(local, ['SUBSCRIBE', '__keyevent@0__:rpush']);
  popper.send(['BLPOP', FIRST, '0']);
  const push = (command: string, value: string) => `redis.call('${command}', KEYS[1], '${value}')`;
  const publish = "redis.call('PUBLISH', 'news', 'hello')";
  world.begin([
    evalOf(`${push('RPUSH', 'early')} ${publish} ${spin(500)} ${push('LPUSH', 'late')}`),
  ]);
  world.ask(world.connect('other'), ['PING']);
  world.cluster.run(200);
  expect([subscriber, popper, local].flatMap(({ replies }) => replies)).toEqual([]);
  world.untilEnd();
  expect([subscriber, popper, local].flatMap(({ replies }) => replies)).toEqual([
    'message,news,hello',
    `${FIRST},late`,
    `message,__keyevent@0__:rpush,${FIRST}`,
  ]);
});

test('killing the client or adding a guardrail does not interrupt a script', () => {
  const world = new World();
  const { cluster } = world;
  const runner = world.connect('slow');
  const id = world.ask(runner, ['CLIENT', 'ID']);
  world.begin(WORK.script(1000), runner);
  expect(world.ask(cluster.connect(world.primary), ['CLIENT', 'KILL', 'ID', id])).toBe('1');
  const rules = { 'denied-commands': { mode: 'enforce', value: 'incr' } };
  expect(cluster.call('guardrail.set', { tenant: 'slow', rules })).toMatchObject({ ok: true });
  expect(world.node().suspensions.isUsed).toBe(true);
  const client = world.connect('slow');
  expect(world.ask(client, ['MGET', FIRST, SECOND])).toBe('1,1');
  expect(world.ask(client, ['INCR', FIRST])).toContain('denied-commands');
  expect(world.node().cluster?.tenants.named('slow')?.connections).toBe(1);
});

test.each(['node', 'proxy'])(
  "SCRIPT KILL at a %s stops only the tenant's own script, and only before it has written",
  (at) => {
    const world = new World();
    const [own, other] = TENANTS.map((tenant) =>
      world.connect(tenant, at === 'proxy' ? 'x1' : undefined),
    );
    const runner = world.begin([evalOf('while true do end')]);
    expect(world.ask(other, ['SCRIPT', 'KILL'])).toMatch(/^NOTBUSY/);
    expect(world.ask(own, ['SCRIPT', 'KILL'])).toBe('OK');
    world.untilEnd();
    expect(runner.replies.pop()).toMatch(/^ERR Script killed by user/);
    world.begin(WORK.script(200), runner);
    expect(world.ask(own, ['SCRIPT', 'FLUSH'], ['SCRIPT', 'KILL'])).toMatch(/^UNKILLABLE/);
    expect(world.ask(own, ['MGET', FIRST, SECOND])).toBe('1,1');
  },
);

test.each(['node', 'proxy'])(
  'FUNCTION KILL at a %s stops a suspended function, and SCRIPT KILL does not @all',
  (at) => {
    const world = new World();
    const own = world.connect('slow', at === 'proxy' ? 'x1' : undefined);
    const library = `#!lua name=l
    redis.register_function('endless', function() while true do end end)
    redis.register_function('writing', function(KEYS) ${incr(1)} ${spin(200)} return ${incr(2)} end)`;
    expect(world.ask(own, ['FUNCTION', 'LOAD', library])).toBe('l');
    const runner = world.begin([['FCALL', 'endless', '1', FIRST]]);
    expect(world.ask(own, ['SCRIPT', 'KILL'])).toMatch(/^NOTBUSY/);
    expect(world.ask(own, ['FUNCTION', 'KILL'])).toBe('OK');
    world.untilEnd();
    expect(runner.replies.pop()).toMatch(/^ERR Script killed by user with FUNCTION KILL/);
    world.begin([['FCALL', 'writing', '2', FIRST, SECOND]], runner);
    expect(world.ask(own, ['FUNCTION', 'KILL'])).toMatch(/^UNKILLABLE/);
    expect(world.ask(own, ['MGET', FIRST, SECOND])).toBe('1,1');
  },
);

test('SCRIPT KILL at a proxy passes the clients that wait for the script @all', () => {
  const world = new World();
  const [own, ...others] = Array.from({ length: 6 }, () => world.connect('slow', 'x1'));
  world.begin([evalOf('while true do end')]);
  for (const other of others) other.send(['DBSIZE']);
  world.cluster.run(100);
  expect(world.ask(own, ['SCRIPT', 'KILL'])).toBe('OK');
});

test.each(['SCRIPT KILL', 'WAIT 0 0'])('a proxy reuses its connections for %s @all', (text) => {
  const world = new World();
  const [own, direct] = [world.connect('slow', 'x1'), world.cluster.connect(world.primary)];
  const accepted = (): string | undefined =>
    /total_connections_received:(\d+)/.exec(world.ask(direct, ['INFO', 'stats']))?.[1];
  const reply = world.ask(own, text.split(' '));
  const before = accepted() ?? assert.fail();
  for (let count = 0; count < 5; count++) expect(world.ask(own, text.split(' '))).toBe(reply);
  expect(accepted()).toBe(before);
});

test('a repeated WAIT at a proxy ends when an unreachable primary has failed over @all', () => {
  const world = new World();
  const own = world.connect('slow', 'x1');
  expect(world.ask(own, ['SET', FIRST, '1'], ['WAIT', '1', '1000'])).toBe('1');
  const others = ['m1', 'x1', 'n1', 'n2', 'n3'].filter((name) => name !== world.primary);
  world.cluster.cutOff(world.primary, others);
  own.send(['WAIT', '1', '200']);
  world.cluster.untilFailover(FIRST);
  world.cluster.run(2000);
  expect(own.replies).toEqual([expect.stringMatching(/^[01]$/)]);
});

test('SCRIPT KILL at a proxy stops a script on the replica of a one-shard tenant @all', () => {
  const world = new World(undefined, undefined, { slot: slotOfText(FIRST) });
  const replica = world.cluster.nodeOf(FIRST, 'replica');
  const [own, reader] = [world.connect('slow', 'x1'), world.connect('slow', replica)];
  world.ask(reader, ['READONLY']);
  reader.send(['EVAL_RO', 'while true do end', '1', FIRST]);
  world.cluster.until(() => world.node(replica).suspensions.isUsed);
  expect(world.ask(own, ['SCRIPT', 'KILL'])).toBe('OK');
});

test('a suspended transaction keeps its functions when another node replaces them @all', () => {
  const world = new World();
  const elsewhere = world.connect('slow', world.primary === 'n1' ? 'n2' : 'n1');
  const load = (version: number) =>
    world.ask(elsewhere, [
      ...['FUNCTION', 'LOAD', 'REPLACE'],
      `#!lua name=l\nredis.register_function('f', function() return ${version} end)`,
    ]);
  const call = ['FCALL', 'f', '1', FIRST];
  load(1);
  const runner = world.begin([
    ['MULTI'],
    ['INCR', FIRST],
    call,
    evalOf(spin(2000)),
    call,
    ['EXEC'],
    call,
  ]);
  expect([load(2), world.node().suspensions.isUsed]).toEqual(['l', true]);
  world.untilEnd();
  expect(runner.replies.slice(-2)).toEqual([expect.stringMatching(/^1,1,.*,1$/), '2']);
});

test('a slow library is suspended while it is checked, and while its first call loads it', () => {
  const world = new World();
  const [own, other] = TENANTS.map((tenant) => world.connect(tenant));
  const library = `#!lua name=l
    ${spin(200)} redis.register_function('first', function(KEYS) return ${incr(1)} end)`;
  for (const request of [
    ['FUNCTION', 'LOAD', library],
    ['FCALL', 'first', '1', FIRST],
  ]) {
    world.begin([request, ['PING']], own);
    expect([world.ask(other, ['PING']), own.replies]).toEqual(['PONG', []]);
    world.cluster.until(() => own.replies.length === 2);
    expect(own.replies.splice(0)).toEqual([request[0] === 'FCALL' ? '1' : 'l', 'PONG']);
  }
});

test('a warm restart saves all of a suspended script @all', () => {
  const world = new WarmWorld({ nodes: ['n1'], hasScriptTime: true });
  const { cluster } = world;
  const runner = cluster.connect('n1');
  runner.send(...WORK.script(2000));
  cluster.until(() => cluster.nodes.get('n1')?.suspensions.isUsed === true);
  world.stop('n1');
  expect([runner.replies[0], world.machine('n1').hasSaved]).toEqual(['1', true]);
  world.start('n1');
  const read = (): string => world.ask('n1', ['MGET', FIRST, SECOND])[0];
  cluster.until(() => !/^[A-Z]/.test(read()));
  expect(read()).toBe('1,1');
});

test('a script whose long write is stopped names the hard timeout @all', () => {
  const world = new World(withMemory, 600);
  const client = world.connect('slow');
  world.ask(client, ['RPUSH', FIRST, ...Array.from({ length: 30_000 }, (_, at) => `${at % 977}`)]);
  Object.assign(world.node().settings, { scriptMsMax: 10, scriptHardMsMax: 30 });
  const reply = world.ask(client, evalOf("return redis.call('SORT', KEYS[1], 'STORE', KEYS[2])"));
  expect(reply).toContain(' 30 ms (script-hard-timeout)');
  expect(world.ask(client, ['EXISTS', SECOND])).toBe('0');
});

test('deleting the tenant ends its script at once', () => {
  const world = new World();
  const waiter = world.connect('slow');
  const runner = world.begin(WORK.script(9000));
  waiter.send(['SET', FIRST, 'late']);
  expect(world.cluster.call('tenant.delete', { name: 'slow' })).toMatchObject({ ok: true });
  world.cluster.run(100);
  expect([runner.replies.at(-1), waiter.replies.at(-1)]).toEqual(['closed', 'closed']);
  expect(world.ask(world.connect('other'), evalOf('return 1'))).toBe('1');
});
