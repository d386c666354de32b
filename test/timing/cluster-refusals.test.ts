/** Requests that a cluster of real processes refuses: the errors, and that no data is lost. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { z } from 'zod';
import { nodeIdOfName, slotOfKey } from '../../src/model/index.ts';
import {
  FRAME_BYTES_MAX,
  FrameReader,
  REPLICATION_VERSION,
  writeFrame,
} from '../../src/node/replication/frames.ts';
import { OutputBuffer } from '../../src/base/runtime/index.ts';
import { startCachectl } from '../harness/cachectl.ts';
import { ClusterProcesses, type Part } from '../harness/cluster-processes.ts';
import { until } from '../harness/until.ts';
import { WireClient } from '../harness/wire-client.ts';

const REPLICATION = 10_000;
/** The maximum staleness of reads on a READONLY connection. */
const STALE_MS_MAX = 1000;
const KEYS = Array.from({ length: 300 }, (_, index) => `kept:${index}`);

let cluster: ClusterProcesses;
let client: Cluster;

beforeAll(async () => {
  cluster = await ClusterProcesses.start({
    nodes: 3,
    replicas: 1,
    metaPeers: 1,
    isProxied: true,
    nodeFlags: ['--memory', '64mb', '--max-replica-lag', `${STALE_MS_MAX}ms`],
  });
  const { host } = cluster;
  client = new Cluster(cluster.nodes.map(({ port }) => ({ host, port })));
  client.on('error', () => {});
  await Promise.all(KEYS.map((key) => client.set(key, `value of ${key}`)));
  // Wait until all replicas have the keys.
  await Promise.all(client.nodes('master').map((node) => node.wait(1, 0)));
});

afterAll(async () => {
  client?.disconnect();
  await cluster?.[Symbol.asyncDispose]();
});

async function expectAllKept(): Promise<void> {
  const kept = await Promise.all(KEYS.map((key) => client.get(key)));
  expect(kept).toEqual(KEYS.map((key) => `value of ${key}`));
}

async function rebalance(): Promise<void> {
  const { exit, output } = await cluster.cachectl('rebalance', '--yes', '--wait');
  expect(exit, output).toBe(0);
  await cluster.untilHealthy();
}

describe('a node', () => {
  test('with a duplicate name is refused, and serves nothing', async () => {
    const [taken] = cluster.nodes;
    const args = taken.args.map((arg) => (arg === `127.0.0.1:${taken.port}` ? '127.0.0.1:0' : arg));
    const level = args.map((arg) => (arg === 'error' ? 'warn' : arg));
    await using twin = startCachectl(level);
    const [, port] = await twin.line(/serves 127\.0\.0\.1:(\d+)/);
    await until('it is refused', () => twin.log.includes('not registered'));
    expect(twin.log).toContain(`a process named '${taken.name}' is already in the cluster`);
    await using visitor = await WireClient.to(Number(port));
    expect(String(await visitor.ask('GET', KEYS[0]))).toMatch(/^-CLUSTERDOWN /);
    await expectAllKept();
  });

  test('that restarts before its failure is detected recovers its shards from replicas', async () => {
    const [victim] = cluster.nodes;
    await cluster.kill(victim);
    await cluster.start(victim);
    await cluster.untilNode(victim, ({ primaries }) => primaries === 0);
    await cluster.untilHealthy();
    await expectAllKept();
    await rebalance();
    await expectAllKept();
  });

  test.each([
    ['hears what has become of its shards when it wakes', false],
    ['reaches only clients when it wakes @all', true],
  ])('that is frozen past its lease, and %s, serves no stale data', async (_, isCut) => {
    const [, victim] = cluster.nodes;
    await rebalance();
    await using strict = await WireClient.to(victim.port);
    await using patient = await WireClient.to(victim.port);
    const key = await keyOf(victim);
    expect(String(await strict.ask('SET', key, 'old'))).toBe('+OK\r\n');
    await patient.ask('READONLY');
    if (isCut) cluster.cutOff(victim, { mayClientsPass: true });
    cluster.freeze(victim);
    await cluster.untilNode(victim, ({ primaries }) => primaries === 0);
    // The shared client has no timeout, so it would wait for the frozen node.
    const newcomer = new Cluster([{ host: cluster.host, port: cluster.nodes[0].port }]);
    await newcomer.set(key, 'new');
    newcomer.disconnect();
    // After this, even a READONLY connection must not return the stale value.
    await sleep(STALE_MS_MAX);
    const strictReplies: Buffer[] = [];
    const patientReplies: Buffer[] = [];
    const ask = async (): Promise<void> => {
      const write = ['SET', key, 'late'];
      const [strictly, patiently] = await Promise.all([
        strict.exchange([['GET', key], write]),
        patient.exchange([['GET', key], write]),
      ]);
      strictReplies.push(...strictly, patiently[1]);
      patientReplies.push(patiently[0]);
    };
    // The first requests are already in the node's socket buffers when it resumes.
    const first = ask();
    cluster.resume(victim);
    await first;
    for (let turn = 0; turn < 200; turn++) {
      await ask();
      await sleep(5);
    }
    const served = strictReplies
      .map(String)
      .filter((reply) => !/^-(CLUSTERDOWN|MOVED) /.test(reply));
    expect(served).toEqual([]);
    expect(patientReplies.map(String).filter((reply) => reply.includes('old'))).toEqual([]);
    cluster.network?.heal();
    await cluster.untilHealthy();
    expect(await client.get(key)).toBe('new');
    await expectAllKept();
  });
});

/**
 * A key whose primary is this node, according to the map. Replies do not reveal that, because a
 * node forwards requests for shards that it has just handed over.
 */
async function keyOf({ name }: Part): Promise<string> {
  const { shards } = await cluster.ask('shard.list', {});
  const led = shards.filter(({ primary }) => primary === nodeIdOfName(name));
  expect(led).not.toEqual([]);
  for (let number = 0; ; number++) {
    const key = `frozen:${number}`;
    const slot = slotOfKey(Buffer.from(key), 0, key.length);
    if (led.some(({ slotFirst, slotLast }) => slotFirst <= slot && slot <= slotLast)) return key;
  }
}

type Saying = readonly [string, ...Array<string | number>];

/** Sends frames to a node's replication port, and collects replies until `enough` is true. */
async function sayToSource(
  { port }: Part,
  frames: readonly Saying[],
  enough: (answers: readonly string[]) => boolean,
  silentMs = 0,
): Promise<string[]> {
  const socket = connect({ host: '127.0.0.1', port: port + REPLICATION });
  const answers: string[] = [];
  const reader = new FrameReader(FRAME_BYTES_MAX, (frame) => {
    const texts = Array.from({ length: frame.count }, (_, index) => frame.text(index));
    answers.push(texts.join(' '));
    return undefined;
  });
  socket.on('data', (bytes: Buffer) => reader.push(bytes, 0, bytes.length));
  socket.on('error', () => {});
  const out = new OutputBuffer();
  for (const frame of frames) writeFrame(out, frame);
  await sleep(silentMs);
  socket.write(Buffer.from(out.view()));
  await until('the source has answered', () => enough(answers) || socket.closed);
  socket.destroy();
  return answers;
}

describe('a replication link', () => {
  const follower = nodeIdOfName('n2');
  const isRefused = (answers: readonly string[]): boolean =>
    answers.some((answer) => answer.startsWith('REFUSED'));

  async function clusterId(): Promise<string> {
    return (await cluster.ask('cluster.status', {})).clusterId;
  }

  test('from another cluster, or with a wrong token, is refused', async () => {
    const message = 'REFUSED 0 0 another cluster, or a wrong token';
    const [source] = cluster.nodes;
    const other: Saying[] = [['HELLO', REPLICATION_VERSION, 'another', follower, '']];
    expect(await sayToSource(source, other, isRefused)).toEqual([message]);
    const wrong: Saying[] = [['HELLO', REPLICATION_VERSION, await clusterId(), follower, 'wrong']];
    expect(await sayToSource(source, wrong, isRefused)).toEqual([message]);
  });

  test('whose HELLO is delayed receives WELCOME before any other frame', async () => {
    const hello: Saying = ['HELLO', REPLICATION_VERSION, await clusterId(), follower, ''];
    const isAny = ({ length }: readonly string[]): boolean => length > 0;
    const answers = await sayToSource(cluster.nodes[0], [hello], isAny, 200);
    expect(answers[0]).toMatch(/^WELCOME /);
  });

  test('that follows a shard at the wrong epoch, or from a non-member, is refused', async () => {
    const { shards } = await cluster.ask('shard.list', {});
    const [source] = cluster.nodes;
    const own = shards.find(({ primary }) => primary === nodeIdOfName(source.name));
    if (own === undefined) throw new Error('the node leads nothing');
    const id = await clusterId();
    const hello = (node: string): Saying => ['HELLO', REPLICATION_VERSION, id, node, ''];
    const stranger = nodeIdOfName('stranger');
    for (const [node, epoch] of [
      [follower, own.epoch - 1],
      [follower, own.epoch + 1],
      [stranger, own.epoch],
    ] as const) {
      const frames: Saying[] = [hello(node), ['FOLLOW', own.id, epoch, 0, 0]];
      const answers = await sayToSource(source, frames, isRefused);
      expect(answers.at(0)).toMatch(/^WELCOME /);
      expect(answers).toContain(
        `REFUSED ${own.id} ${epoch} this node's shard map does not allow following it`,
      );
    }
  });
});

describe('an administrator', () => {
  test('cannot apply a plan from an earlier epoch', async () => {
    await cluster.untilHealthy();
    const { plan } = z
      .object({ plan: z.number() })
      .parse(await cluster.data('rebalance', '--dry-run'));
    const done = await cluster.cachectl('failover', '0', '--wait');
    expect(done.exit, done.output).toBe(0);
    const { exit, output } = await cluster.cachectl('rebalance', '--plan', `${plan}`, '--yes');
    expect(exit).toBe(6);
    expect(output).toContain(`the plan is out of date: it is for epoch ${plan}`);
    await expectAllKept();
  });

  test('cannot remove a node that holds shards', async () => {
    const [node] = cluster.nodes;
    const { exit, output } = await cluster.cachectl('node', 'remove', node.name, '--yes');
    expect(exit).toBe(6);
    expect(output).toMatch(/node 'n1' still holds \d+ shards/);
    expect(output).toContain('cachectl node drain n1');
    await expectAllKept();
  });

  test("is warned if no other node can take a drained node's shards, which stay @all", async () => {
    const [first, second] = cluster.nodes;
    expect((await cluster.cachectl('node', 'drain', first.name)).exit).toBe(0);
    await cluster.untilNode(first, ({ primaries, replicas }) => primaries + replicas === 0);
    const { exit, output } = await cluster.cachectl('node', 'drain', second.name);
    expect(exit).toBe(0);
    expect(output).toMatch(/no other node can take any of its \d+ shards; they stay/);
    await sleep(500);
    await expectAllKept();
    await cluster.cachectl('node', 'undrain', first.name);
    await cluster.cachectl('node', 'undrain', second.name);
    await cluster.untilHealthy();
  });
});
