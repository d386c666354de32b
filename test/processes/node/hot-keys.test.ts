/** Hot keys on a real node: `HOTKEYS` sessions, and always-on detection. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SeededRandom } from '../../../src/tools/load/random.ts';
import { Zipf } from '../../../src/tools/load/zipf.ts';
import { keyText } from '../../../src/node/key-text.ts';
import { mapOf } from '../../../src/node/cluster/test-support.ts';
import { startCacheNode, type RunningNode } from '../../harness/cache-node.ts';
import { startClusterNodes } from '../../harness/cluster-nodes.ts';
import { until } from '../../harness/until.ts';
import { elementsOf, WireClient, type Argument, type Request } from '../../harness/wire-client.ts';

let running: RunningNode;
let client: WireClient;

beforeAll(async () => {
  running = await startCacheNode();
  client = await WireClient.to(running.port);
});

afterAll(async () => {
  await client[Symbol.asyncDispose]();
  await running[Symbol.asyncDispose]();
});

const ask = async (line: string): Promise<string> => String(await client.ask(...line.split(' ')));

/** The fields of `HOTKEYS GET`, each as its bytes. */
async function measured(by = client): Promise<ReadonlyMap<string, Buffer>> {
  const [fields] = elementsOf(await by.ask('HOTKEYS', 'GET'));
  const parts = elementsOf(fields);
  return new Map(
    Array.from({ length: parts.length / 2 }, (_, at) => [textOf(parts[2 * at]), parts[2 * at + 1]]),
  );
}

const textOf = (reply: Buffer): string => String(reply).split('\r\n').at(-2) ?? '';

test('a node detects hot keys by default, including long and binary ones', async () => {
  const long = 'k'.repeat(64 * 1024);
  const escape = '\u001B[2J';
  const binary = Buffer.from([0xff, 0x00, 0xfe]);
  const weights = new Map<Argument, number>([
    [long, 5],
    [escape, 4],
    [binary, 3],
  ]);
  const round = [...weights].flatMap(([key, times]) =>
    Array.from({ length: times }, (): Request => ['GET', key]),
  );
  const others = Array.from({ length: 20 }, (_, at) => ['GET', `other:${at}`]);
  const seen = async () => {
    await client.exchange([...round, ...others]);
    return running.node.hotKeys.leading().slice(0, 3);
  };
  await expect
    .poll(async () => (await seen()).map(({ key }) => keyText(key.bytes)), { timeout: 20_000 })
    .toEqual(['k'.repeat(256), String.raw`\x1b[2J`, String.raw`\xff\x00\xfe`]);
  expect((await seen()).map(({ key }) => key.isCut)).toEqual([true, false, false]);
  running.node.settings.hotKeySamples = 0;
  running.node.settingsChanged();
  await client.exchange(Array.from({ length: 1000 }, () => ['GET', 'unseen']));
  const known = running.node.hotKeys.leading().map(({ key }) => keyText(key.bytes));
  expect(known).toContain('other:1');
  expect(known).not.toContain('unseen');
});

test('a node finds the ten hottest keys of a zipf load among its first twenty', async () => {
  await using other = await startCacheNode();
  await using reader = await WireClient.to(other.port);
  const [zipf, random] = [new Zipf(10_000, 0.99), new SeededRandom(1)];
  const ranks = async (): Promise<readonly number[]> => {
    const reads = Array.from({ length: 5000 }, () => ['GET', `key:${zipf.draw(random)}`]);
    await reader.exchange(reads);
    const first = other.node.hotKeys.leading().slice(0, 20);
    return first.map(({ key }) => Number(keyText(key.bytes).slice('key:'.length)));
  };
  const hottest = Array.from({ length: 10 }, (_, rank) => rank);
  await expect.poll(ranks, { timeout: 20_000 }).toEqual(expect.arrayContaining(hottest));
});

describe('HOTKEYS', () => {
  test('rejects invalid arguments with the error messages of Redis', async () => {
    const refused: ReadonlyArray<readonly [string, string]> = [
      ['START', 'METRICS parameter is required'],
      ['START METRICS 0 CPU', 'METRICS count must be > 0 and <= 2'],
      ['START METRICS 2 CPU', 'METRICS count does not match number of metric types provided'],
      ['START METRICS 1 GPU', 'METRICS no valid metrics passed. Supported: CPU|NET'],
      ['START METRICS 2 NET NET', 'METRICS NET defined more than once!'],
      ['START METRICS 1 CPU NET', 'syntax error'],
      ['START METRICS 1 CPU COUNT 65', 'COUNT must be between 1 and 64'],
      ['START METRICS 1 CPU COUNT', 'syntax error'],
      ['START METRICS 1 CPU DURATION 0', 'DURATION must be between 1 and 1000000'],
      ['START METRICS 1 CPU SAMPLE 0', 'SAMPLE ratio must be positive'],
      ['START METRICS 1 CPU SLOTS 1 5', 'SLOTS parameter cannot be used in non-cluster mode'],
      ['STOP now', "wrong number of arguments for 'hotkeys|stop' command"],
    ];
    for (const [line, words] of refused) {
      expect(await ask(`HOTKEYS ${line}`)).toBe(`-ERR ${words}\r\n`);
    }
    expect(await ask('HOTKEYS GET')).toBe('$-1\r\n');
    expect(await ask('HOTKEYS STOP')).toBe('$-1\r\n');
  });

  test('collects until STOP, and keeps the results until RESET', async () => {
    expect(await ask('HOTKEYS START METRICS 2 CPU NET COUNT 2')).toBe('+OK\r\n');
    expect(await ask('HOTKEYS START METRICS 1 CPU')).toContain('already in progress');
    expect(await ask('HOTKEYS RESET')).toContain('stop tracking first');
    const value = 'v'.repeat(1000);
    await client.exchange([
      ['SET', 'large', value],
      ['MSET', 'a', '1', 'b', '2'],
      ...Array.from({ length: 50 }, () => ['GET', 'large']),
    ]);
    expect(await ask('HOTKEYS STOP')).toBe('+OK\r\n');
    await ask('GET large');
    const fields = await measured();
    expect([...fields.keys()]).toEqual([
      'tracking-active',
      'sample-ratio',
      'selected-slots',
      'all-commands-all-slots-us',
      'net-bytes-all-commands-all-slots',
      'collection-start-time-unix-ms',
      'collection-duration-ms',
      'total-cpu-time-user-ms',
      'total-cpu-time-sys-ms',
      'total-net-bytes',
      'by-cpu-time-us',
      'by-net-bytes',
    ]);
    expect(String(fields.get('tracking-active'))).toBe(':0\r\n');
    expect(String(fields.get('selected-slots'))).toBe('*1\r\n*2\r\n:0\r\n:16383\r\n');
    const [first, bytes, ...others] = elementsOf(fields.get('by-net-bytes') ?? Buffer.alloc(0));
    expect(textOf(first)).toBe('large');
    // 51 times the value, plus protocol overhead.
    expect(Number(String(bytes).slice(1))).toBeGreaterThan(51_000);
    expect(Number(String(bytes).slice(1))).toBeLessThan(53_000);
    expect(others.length).toBe(2);
    expect(await ask('HOTKEYS RESET')).toBe('+OK\r\n');
    expect(await ask('HOTKEYS GET')).toBe('$-1\r\n');
  });

  test('honours SLOTS and SAMPLE in a cluster', async () => {
    await using cluster = await startClusterNodes(1);
    const [node] = cluster.nodes;
    cluster.leader.pushMap(mapOf(2, cluster.ids));
    await until('the node has the map', () => node.cluster?.routing.map.epoch === 2);
    await using member = await WireClient.to(node.address.port);
    const start = async (slots: string): Promise<string> =>
      String(await member.ask(...`HOTKEYS START METRICS 1 NET SAMPLE 4 SLOTS ${slots}`.split(' ')));
    expect(await start('2 5')).toBe('-ERR not enough slot numbers provided\r\n');
    expect(await start('2 5 5')).toBe('-ERR duplicate slot number\r\n');
    expect(await start('1 16384')).toBe('-ERR Invalid or out of range slot\r\n');
    // 15495 is the slot of `a`.
    expect(await start('2 15495 15494')).toBe('+OK\r\n');
    await member.exchange(
      Array.from({ length: 4000 }, (_, at) => ['GET', at % 2 === 0 ? 'a' : 'b']),
    );
    await member.ask('HOTKEYS', 'STOP');
    const fields = await measured(member);
    const number = (name: string): number => Number(String(fields.get(name)).slice(1));
    expect(String(fields.get('selected-slots'))).toBe('*1\r\n*2\r\n:15494\r\n:15495\r\n');
    const all = number('net-bytes-all-commands-all-slots');
    expect(number('net-bytes-all-commands-selected-slots')).toBe(all / 2);
    const sampled = number('net-bytes-sampled-commands-selected-slots');
    expect(sampled / all).toBeGreaterThan(0.1);
    expect(sampled / all).toBeLessThan(0.15);
    const top = elementsOf(fields.get('by-net-bytes') ?? Buffer.alloc(0));
    expect(top.map((each) => textOf(each))).toEqual(['a', `:${4 * sampled}`]);
  });
});
