/** What a node reports about a long request, and about the clients that wait for it. */
import { describe, expect, test } from 'vitest';
import type { TracedCommand } from '../../../../model/index.ts';
import type { CacheNode } from '../../../../node/index.ts';
import { NodeWorld } from '../../../../../test/harness/simulated/node.ts';
import {
  evalOf,
  FIRST,
  incr,
  spin,
  withMemory,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const longScript = (ms: number, last = 'return 1') => evalOf(`${incr(1)} ${spin(ms)} ${last}`);

test('requests behind a lock on one connection are sampled, each from its own arrival', () => {
  const world = new World();
  const client = world.connect('slow');
  world.begin([longScript(3000)]);
  let sent = 0;
  for (; world.node().suspensions.isUsed; sent++) {
    client.send(['GET', FIRST]);
    world.cluster.run(20);
  }
  world.untilEnd();
  const { timings } = world.node().requestTimes.get;
  expect(client.replies).toHaveLength(sent);
  expect(timings.count / sent).toBeCloseTo(1 / 8, 1);
  expect(timings.quantileUs(0.2)).toBeLessThan(1_200_000);
  expect(timings.quantileUs(0.8)).toBeGreaterThan(1_800_000);
});

test.each(['OFF', 'SKIP'])('requests muted by CLIENT REPLY %s leave no latency sample', (mode) => {
  const world = new World();
  const client = world.connect('slow');
  for (let round = 0; round < 32; round++) {
    client.send(['CLIENT', 'REPLY', mode], ['GET', FIRST]);
    world.cluster.run(50);
    client.send(['CLIENT', 'REPLY', 'ON']);
    world.cluster.run(10 * (round % 2));
  }
  expect(client.replies.length).toBeGreaterThan(30);
  expect(world.node().requestTimes.get.timings.count).toBe(0);
});

test('CLIENT LIST shows the request that holds a lock, and the one that waits for it', () => {
  const world = new World();
  const [holder, waiter] = [world.connect('slow'), world.connect('slow')];
  const observer = world.cluster.connect(world.primary);
  const commands = () =>
    world.ask(observer, ['CLIENT', 'LIST']).match(/(?<= cmd=)\S+(?= user=slow)/g);
  world.begin([longScript(1000)], holder);
  waiter.send(['GET', FIRST]);
  world.cluster.run(100);
  expect(commands()).toEqual(['eval', 'get']);
  expect(waiter.replies).toEqual([]);
  world.untilEnd();
  expect(commands()).toEqual(['eval', 'get']);
});

test.each([
  ['at its node', undefined],
  ['through a proxy', 'x1'],
])('FUNCTION STATS shows a running function %s, but not to another tenant', (_, host) => {
  const world = new World();
  const [own, other] = [world.connect('slow', host), world.connect('other', host)];
  const code = `redis.register_function('long', function(KEYS) ${incr(1)} ${spin(2000)} end)`;
  expect(world.ask(own, ['FUNCTION', 'LOAD', `#!lua name=library\n${code}`])).toBe('library');
  world.begin([['FCALL', 'long', '1', FIRST, 'argument']]);
  world.cluster.run(500);
  expect(world.ask(own, ['FUNCTION', 'STATS'])).toMatch(
    /^running_script,name,long,command,FCALL,long,1,{t}first,argument,duration_ms,[56]\d\d,engines/,
  );
  expect(world.ask(other, ['FUNCTION', 'STATS'])).toMatch(/^running_script,other,/);
  world.untilEnd();
  expect(world.ask(own, ['FUNCTION', 'STATS'])).toMatch(/^running_script,other,/);
});

test('FUNCTION STATS through a proxy does not answer for an unreachable node until that is down', () => {
  const world = new World();
  const client = world.connect('slow', 'x1');
  const stats = world.ask(client, ['FUNCTION', 'STATS']);
  expect(stats).toMatch(/libraries_count,0/);
  expect(world.ask(client, ['MULTI'], ['FUNCTION', 'STATS'], ['EXEC'])).toContain(stats);
  const heal = world.cluster.cutOff('x1', [world.primary]);
  client.send(['FUNCTION', 'STATS']);
  world.cluster.until(() => client.replies.length > 0);
  expect(client.replies).toEqual(['closed']);
  heal();
  const next = world.connect('slow', 'x1');
  world.cluster.process(world.primary).kill();
  expect(world.ask(next, ['FUNCTION', 'STATS'])).toBe(stats);
});

const MEMBERS = Array.from({ length: 9000 }, (_, at) => `member${at}`);
const LONG_POP = ['SPOP', FIRST, '8000'];

/** A world in which steps take time, with a large set. The next `SPOP` is not among the sampled. */
function withSet(clockReadUs: number) {
  const world = new World(withMemory, clockReadUs);
  const [client, operator] = [world.connect('slow'), world.cluster.connect(world.primary)];
  world.ask(client, ['SADD', FIRST, ...MEMBERS], ['SPOP', FIRST]);
  return { world, client, operator };
}

test.each<[string, number, Request[]]>([
  ['in a transaction', 600, [['MULTI'], LONG_POP, ['EXEC']]],
  ['in a script', 600, [evalOf("return #redis.call('SPOP', KEYS[1], 8000)")]],
  [
    'that cannot be suspended',
    600,
    [evalOf("string.gsub('a', 'a', function() redis.call('SPOP', KEYS[1], 8000) end)")],
  ],
  ['that ends in its first slice', 80, [LONG_POP]],
])('the slow log has a long command %s', (_, clockReadUs, requests) => {
  const { world, client, operator } = withSet(clockReadUs);
  const configure = ['CONFIG', 'SET', 'slowlog-log-slower-than', '1000'];
  expect(world.ask(operator, configure, ['SLOWLOG', 'RESET'])).toBe('OK');
  world.ask(client, ...requests);
  expect(world.ask(operator, ['SLOWLOG', 'GET'])).toContain(LONG_POP.join());
});

test('a long call counts once among the sampled short calls of its command', () => {
  const { world, client, operator } = withSet(600);
  world.ask(operator, ['CONFIG', 'RESETSTAT']);
  world.ask(client, LONG_POP);
  const stats = () => world.ask(operator, ['INFO', 'commandstats', 'latencystats']);
  const totalUs = () => Number(/cmdstat_spop:calls=\d+,usec=(\d+)/.exec(stats())?.[1]);
  const longUs = totalUs();
  expect(longUs).toBeGreaterThan(5000);
  world.ask(client, ...Array.from({ length: 640 }, () => ['SPOP', FIRST]));
  // Short commands take no time here.
  expect(totalUs()).toBe(longUs);
  expect(stats()).toMatch(/usec_spop:p50=1\.024,p99=1\.024,p99\.9=\d{4}/);
  expect(world.ask(operator, ['LATENCY', 'HISTOGRAM', 'spop'])).toMatch(
    /^spop,calls,641,histogram_usec,1,640,\d+,641$/,
  );
});

describe('the span of', () => {
  const TRACE = ['TRACE.PARENT', `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`];

  function spansOf(node: CacheNode): TracedCommand[] {
    const spans: TracedCommand[] = [];
    node.traces.sink = { spansSent: 0, spansLost: 0, record: (it) => void spans.push(it) };
    return spans;
  }

  test('a suspended script has its whole time, its reads, its error and its replication', () => {
    const world = new World();
    const spans = spansOf(world.node());
    world.begin([TRACE, longScript(1000, "redis.call('GET', KEYS[1]) error('late')")]);
    world.untilEnd();
    expect(spans).toMatchObject([{ command: 'EVAL', isFailed: true, hits: 1 }]);
    expect(spans[0].durationUs).toBeGreaterThan(900_000);
    expect(spans[0].replicatedUs).toBeGreaterThan(spans[0].durationUs);
  });

  test("a suspended script that only reads has no replication of another tenant's write", () => {
    const world = new World();
    const spans = spansOf(world.node());
    world.begin([TRACE, evalOf(spin(400))]);
    expect(world.ask(world.connect('other'), ['SET', FIRST, 'value'])).toBe('OK');
    expect(spans).toEqual([]);
    world.untilEnd();
    expect(spans.map(({ replicatedUs }) => replicatedUs)).toEqual([undefined]);
  });

  test('a long read covers all its slices', () => {
    const world = new NodeWorld({ tickUs: 200 });
    const spans = spansOf(world.cacheNode);
    const ask = world.mainClient.asker(500);
    ask('SADD', FIRST, ...MEMBERS);
    ask(...TRACE);
    ask('SMEMBERS', FIRST);
    const slicesUs = /cmdstat_smembers:calls=1,usec=(\d+)/.exec(ask('INFO', 'commandstats'))?.[1];
    expect(spans).toMatchObject([{ command: 'SMEMBERS', hits: 1 }]);
    expect(spans[0].durationUs).toBeGreaterThan(Number(slicesUs));
  });
});
