import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { cachectl, startCachectl, startNode, type StartedNode } from '../../harness/cachectl.ts';
import { freePort, redisServerIsMissing, startRedisServer } from '../../harness/redis-server.ts';
import { until } from '../../harness/until.ts';
import { WireClient } from '../../harness/wire-client.ts';
import { sampled } from '../../harness/effort.ts';

/** A short run: 500 keys, no warm-up, 2,000 requests. */
const SHORT = ['--keys', '500', '--warm-up', '0', '--requests', '2000'];

let node: StartedNode;
let address: string;

beforeAll(async () => {
  node = await startNode('--max-value-size', '100kb');
  ({ address } = node);
});
afterAll(() => node[Symbol.asyncDispose]());

const bench = async (args: readonly string[]) =>
  cachectl(['bench', ...args], { CACHECTL_ADDRESS: address });

describe('cachectl bench', () => {
  test('measures one node: every read hits, nothing fails, CPU use is reported', async () => {
    const { exit, out } = await bench([...SHORT, '--reads', '0.8', '--zipf', '0.99', '--json']);
    expect(JSON.parse(out)).toMatchObject({
      kind: 'Bench',
      data: {
        load: { keys: 500, reads: 0.8, zipf: 0.99, connections: 50, pipeline: 1, rounds: 1 },
        servers: [
          {
            address,
            server: 'cachectl',
            answered: 2000,
            hitRatio: 1,
            readLatencyUs: { p50: expect.any(Number), p999: expect.any(Number) },
            cpuUsPerOperation: { userUs: expect.any(Number) },
            errors: [],
            lost: 0,
            unanswered: 0,
            unsent: 0,
          },
        ],
        ratios: null,
      },
      warnings: [],
    });
    expect(exit).toBe(0);
  });

  test('prints a table, and reports progress on stderr @all', async () => {
    const { exit, out, stderr } = await bench([
      ...SHORT,
      '--pipeline',
      '16',
      '--value-size',
      '1-2kb',
    ]);
    expect(out).toMatch(/^operations\/s +[\d,]+$/m);
    expect(out).toMatch(/^read p99 +[\d.]+ (µs|ms)$/m);
    expect(out).toMatch(/^hit ratio +100\.00 %$/m);
    expect(out).toMatch(/^errors +0$/m);
    expect(stderr).toContain(`Filling 500 keys of ${address} (cachectl)`);
    expect(exit).toBe(0);
  });

  test('counts error replies and warns about them @all', async () => {
    const { exit, out, stderr } = await bench([
      ...SHORT,
      ...['--reads', '0.5', '--value-size', '1kb-200kb', '--no-prefill', '--json'],
    ]);
    const { data, warnings } = JSON.parse(out);
    const [server] = data.servers;
    expect(server.answered + server.errors[0].count).toBe(2000);
    expect(server.errors[0].count).toBeGreaterThan(300);
    expect(server.readLatencyUs.count + server.writeLatencyUs.count).toBe(server.answered);
    expect(warnings).toEqual([
      `${address}: ${server.errors[0].count} error replies ERR, such as: ${server.errors[0].example}`,
    ]);
    expect(stderr).toContain(`Warning: ${warnings[0]}`);
    expect(exit).toBe(0);
  });

  test('holds the request rate of --rate @all', async () => {
    const { out } = await bench([
      ...['--keys', '500', '--warm-up', '0', '--duration', '500ms'],
      ...['--rate', '400', '--connections', '3', '--json'],
    ]);
    const [server] = JSON.parse(out).data.servers;
    const seconds = server.answered / server.operationsPerSecond;
    expect(server.answered + server.unsent).toBeGreaterThanOrEqual(198);
    expect(server.answered + server.unsent).toBeLessThanOrEqual(400 * seconds + 3);
  });

  test.skipIf(redisServerIsMissing())(
    'sends a cluster node only keys in its own slots @all',
    async () => {
      const partial = ['--cluster-enabled', 'yes', '--cluster-require-full-coverage', 'no'];
      await using redis = await startRedisServer(...partial);
      await using client = await WireClient.to(redis.port);
      await client.ask('CLUSTER', 'ADDSLOTSRANGE', '9000', '9999');
      await until('the cluster is up', async () =>
        (await client.ask('CLUSTER', 'INFO')).includes('cluster_state:ok'),
      );
      const other = `127.0.0.1:${redis.port}`;
      const { out } = await bench([...SHORT, '--against', other, '--rounds', '1', '--json']);
      const [, { answered, errors, hitRatio }] = JSON.parse(out).data.servers;
      expect({ answered, errors, hitRatio }).toEqual({ answered: 2000, errors: [], hitRatio: 1 });
    },
  );

  test.skipIf(redisServerIsMissing())('alternates rounds with another server @all', async () => {
    await using redis = await startRedisServer();
    const other = `127.0.0.1:${redis.port}`;
    const { exit, out, stderr } = await bench([
      ...SHORT,
      '--against',
      other,
      '--rounds',
      '2',
      '--json',
    ]);
    const { servers, ratios } = JSON.parse(out).data;
    expect(servers).toMatchObject([{ address }, { address: other }]);
    expect(servers[0].readLatencyUs.count).toBe(servers[1].readLatencyUs.count);
    expect(servers[1].server).toMatch(/^redis \d/);
    expect(ratios.operationsPerSecond).toBeCloseTo(
      servers[0].operationsPerSecond / servers[1].operationsPerSecond,
    );
    const rounds = [...stderr.matchAll(/^Round (\d) of 2: (\S+)/gm)].map(([, round, name]) => [
      round,
      name,
    ]);
    expect(rounds).toEqual([
      ['1', address],
      ['1', other],
      ['2', other],
      ['2', address],
    ]);
    expect(exit).toBe(0);
  });

  test.skipIf(redisServerIsMissing())('leaves the other server as it was @all', async () => {
    await using redis = await startRedisServer();
    await using client = await WireClient.to(redis.port);
    await client.ask('SET', 'own', 'kept');
    const other = `127.0.0.1:${redis.port}`;
    expect((await bench([...SHORT, '--against', other])).stderr).toContain(
      `Deleting 500 keys of ${other}`,
    );
    expect(String(await client.ask('DBSIZE'))).toMatch(/^:?1\b/);
    const long = ['--keys', '500', '--duration', '60s', '--against', other];
    await using running = startCachectl(['bench', ...long], { CACHECTL_ADDRESS: address });
    await until('it loads the other server', () => running.log.includes(`Warming up ${other}`));
    running.process.kill('SIGINT');
    expect((await running.ended()).exit).toBe(130);
    expect(String(await client.ask('DBSIZE'))).toMatch(/^:?1\b/);
  });

  test('exits with 4 and names the address if the connection is refused', async () => {
    const unused = `127.0.0.1:${await freePort()}`;
    const { exit, stderr } = await bench([...SHORT, '--address', unused]);
    expect(stderr).toContain(`Error: ${unused}: cannot connect: ECONNREFUSED`);
    expect(exit).toBe(4);
    expect((await bench([...SHORT, '--against', unused])).exit).toBe(4);
  });

  test.each(
    sampled(
      [
        [
          ['--key-size', '2', '--keys', '5000'],
          "--key-size is '2', which is not long enough for 5000",
        ],
        [['--key-size', '9-3'], "--key-size is '9-3', which is not a size"],
        [['--value-size', '1tb'], "--value-size is '1tb', which is not a size"],
        [['--reads', '1.5'], "--reads is '1.5', which is not a number from 0 to 1"],
        [['--zipf', 'x'], "--zipf is 'x', which is not a number from 0 to 10"],
        [['--pipeline', '0'], "--pipeline is '0', which is not a whole number"],
        [['--rate', '-1'], "--rate is '-1', which is not a whole number"],
        [['--duration', '10'], "--duration is '10', which is not a duration"],
        [['--duration', '1s', '--requests', '5'], 'cannot also be provided when using'],
      ],
      4,
    ),
  )('exits with 2 for %j', async (args, words) => {
    const run = await bench(args);
    expect(run.stderr).toContain(words);
    expect(run.exit).toBe(2);
  });
});
