/**
 * Checks the effect of each setting that can be changed at runtime, also on clients that are
 * already connected. A new setting without an entry here fails the test.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { LIVE_SETTINGS } from '../../../src/model/index.ts';
import { nodeOptionsOf } from '../../../src/cli/serve/node-options.ts';
import { keyText } from '../../../src/node/key-text.ts';
import { NODE_SETTINGS, type NodeSettings } from '../../../src/node/index.ts';
import { PARAMETERS } from '../../../src/node/parameters.ts';
import { startCacheNode, type RunningNode } from '../../harness/cache-node.ts';
import { WireClient, type Argument } from '../../harness/wire-client.ts';

const MIB = 1024 ** 2;

type LiveSettingName = keyof typeof LIVE_SETTINGS;

/** A node whose clocks the test can advance. */
interface World {
  readonly running: RunningNode;
  /** Connected before anything was set. */
  readonly client: WireClient;
  ask(...request: Argument[]): Promise<string>;
  advance(milliseconds: number): void;
  /** Polls a condition: for long if it is expected to hold, and briefly if it is not. */
  soon(isSo: () => boolean, meanwhile?: () => Promise<unknown>): Promise<boolean>;
}

interface Effect {
  /** As given in a cluster config document or a flag. */
  readonly live?: readonly [LiveSettingName, string];
  /** As given to `CONFIG SET`. */
  readonly parameter?: readonly [string, string];
  /** Setup to run first. If present, the check without the setting is skipped. */
  before?(world: World): Promise<void>;
  /** A condition that holds with the setting, and not by default. */
  shows(world: World): Promise<boolean>;
}

/** Whether a client that has sent only `sent` is disconnected after `milliseconds`. */
async function isDisconnected(world: World, milliseconds: number, sent: string): Promise<boolean> {
  await using client = await WireClient.to(world.running.port);
  void client.exchangeBytes(Buffer.from(sent), 2);
  await sleep(150);
  world.advance(milliseconds);
  return await world.soon(() => client.isClosed);
}

/** Requests far more than the kernel buffers, and reads none of it. */
async function leaveUnread(world: World, look: (client: WireClient) => Promise<boolean>) {
  await world.ask('DEL', 'marker');
  await world.ask('SETRANGE', 'large', `${24 * MIB}`, 'x');
  await using client = await WireClient.to(world.running.port);
  client.pause();
  const requests = [
    ['GET', 'large'],
    ['SET', 'marker', ''],
  ];
  void client.exchange(requests);
  return await look(client);
}

/** Whether the node disconnects a subscriber that leaves 24 MiB of messages unread. */
async function isCutOff(world: World): Promise<boolean> {
  const { sessions } = world.running.node;
  await using subscriber = await WireClient.to(world.running.port);
  await subscriber.ask('SUBSCRIBE', 'large');
  subscriber.pause();
  const message = 'x'.repeat(MIB / 2);
  for (let sent = 0; sent < 48; sent++) await world.ask('PUBLISH', 'large', message);
  return await world.soon(() => sessions.size === 1);
}

/** Thresholds above which a collection reports its large encoding. */
function isLargeFrom(names: readonly string[], encoding: string, ...request: string[]): Effect[] {
  return names.map((name) => ({
    parameter: [name, '1'],
    shows: async ({ ask }) => {
      await ask('DEL', 'k');
      await ask(request[0], 'k', ...request.slice(1));
      return (await ask('OBJECT', 'ENCODING', 'k')).includes(encoding);
    },
  }));
}

const EFFECTS: readonly Effect[] = [
  ...isLargeFrom(
    ['hash-max-listpack-entries', 'hash-max-ziplist-entries'],
    'hashtable',
    ...['HSET', 'a', '1', 'b', '2'],
  ),
  ...isLargeFrom(
    ['hash-max-listpack-value', 'hash-max-ziplist-value'],
    'hashtable',
    ...['HSET', 'a', 'long'],
  ),
  ...isLargeFrom(
    ['zset-max-listpack-entries', 'zset-max-ziplist-entries'],
    'skiplist',
    ...['ZADD', '1', 'a', '2', 'b'],
  ),
  ...isLargeFrom(
    ['zset-max-listpack-value', 'zset-max-ziplist-value'],
    'skiplist',
    ...['ZADD', '1', 'long'],
  ),
  ...isLargeFrom(
    ['list-max-listpack-size', 'list-max-ziplist-size'],
    'quicklist',
    ...['RPUSH', 'a', 'b'],
  ),
  ...isLargeFrom(['set-max-intset-entries'], 'hashtable', 'SADD', '1', '2'),
  ...isLargeFrom(['set-max-listpack-entries'], 'hashtable', 'SADD', 'a', 'b'),
  ...isLargeFrom(['set-max-listpack-value'], 'hashtable', 'SADD', 'long'),
  // The first of two entries is trimmed if each is in its own block.
  ...[
    ['stream-node-max-entries', '1'],
    ['stream-node-max-bytes', '1'],
  ].map(([name, value]): Effect => ({
    parameter: [name, value],
    shows: async ({ ask }) => {
      await ask('DEL', 'stream');
      for (const id of ['1', '2']) await ask('XADD', 'stream', id, 'field', 'value');
      return (await ask('XTRIM', 'stream', 'MAXLEN', '~', '1')) === ':1\r\n';
    },
  })),
  {
    live: ['max-value-size', '1mb'],
    parameter: ['proto-max-bulk-len', '1mb'],
    shows: async ({ ask }) => (await ask('SET', 'k', Buffer.alloc(MIB + 1))).startsWith('-ERR'),
  },
  {
    live: ['max-key-size', '16b'],
    parameter: ['max-key-size', '16'],
    shows: async ({ ask }) => (await ask('SET', 'k'.repeat(17), '')).includes('max-key-size'),
  },
  {
    live: ['max-arguments', '16'],
    shows: async ({ running }) => {
      await using client = await WireClient.to(running.port);
      return String(await client.ask('DEL', ...'abcdefghijklmnopq'.split(''))).startsWith(
        '-ERR Protocol',
      );
    },
  },
  {
    live: ['max-request-size', '1kb'],
    shows: async ({ ask }) => {
      const reply = await ask('MSET', 'a', 'x'.repeat(600), 'b', 'x'.repeat(600));
      return reply.includes('max-request-size');
    },
  },
  {
    live: ['max-inline-size', '64b'],
    shows: async ({ running }) => {
      await using client = await WireClient.to(running.port);
      const line = Buffer.from(`ECHO ${'x'.repeat(100)}\r\n`);
      return String((await client.exchangeBytes(line, 1))[0]).startsWith('-ERR Protocol');
    },
  },
  {
    live: ['max-input', '1mb'],
    parameter: ['input-max', '1mb'],
    shows: (world) => {
      const begun = `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9000000\r\n${'x'.repeat(1.5 * MIB)}`;
      return isDisconnected(world, 0, begun);
    },
  },
  {
    live: ['max-clients', '1'],
    parameter: ['maxclients', '1'],
    shows: async ({ running }) => {
      await using client = await WireClient.to(running.port);
      return String(await client.ask('PING')) !== '+PONG\r\n';
    },
  },
  {
    live: ['max-output', '1mb'],
    parameter: ['output-max', '1mb'],
    shows: isCutOff,
  },
  {
    live: ['max-unread', '1mb'],
    parameter: ['maxmemory-clients', '1mb'],
    shows: isCutOff,
  },
  {
    live: ['output-pause', '1gb'],
    parameter: ['output-pause', '1gb'],
    shows: (world) => {
      const { engine, defaultDomain } = world.running.node;
      const marker = Buffer.from('marker');
      const isThere = () => engine.find(defaultDomain, marker, 0, marker.length) !== 0;
      return leaveUnread(world, () => world.soon(isThere));
    },
  },
  {
    live: ['output-timeout', '2s'],
    parameter: ['output-timeout', '2'],
    shows: (world) => {
      const { sessions } = world.running.node;
      return leaveUnread(world, async () => {
        await sleep(300);
        world.advance(20_000);
        return world.soon(() => sessions.size === 1);
      });
    },
  },
  {
    live: ['idle-timeout', '2s'],
    parameter: ['timeout', '2'],
    shows: (world) => isDisconnected(world, 20_000, ''),
  },
  {
    live: ['request-timeout', '2s'],
    parameter: ['request-timeout', '2'],
    shows: (world) => isDisconnected(world, 20_000, '*2\r\n$3\r\nGET\r\n'),
  },
  {
    live: ['slowlog-threshold', '0'],
    parameter: ['slowlog-log-slower-than', '0'],
    shows: async ({ ask }) => {
      // Several, because any one command is slow if the process is preempted during it.
      for (let i = 0; i < 3; i++) await ask('PING');
      return (await ask('SLOWLOG', 'GET', '3')).match(/PING/g)?.length === 3;
    },
  },
  {
    live: ['slowlog-length', '1'],
    parameter: ['slowlog-max-len', '1'],
    before: async ({ running }) => {
      running.node.settings.slowlogUs = 0;
      running.node.settingsChanged();
    },
    shows: async ({ ask }) => {
      for (let i = 0; i < 3; i++) await ask('PING');
      return (await ask('SLOWLOG', 'LEN')) === ':1\r\n';
    },
  },
  {
    live: ['max-tracking-keys', '1'],
    parameter: ['tracking-table-max-keys', '1'],
    before: async ({ client }) => {
      await client.exchange([
        ['HELLO', '3'],
        ['CLIENT', 'TRACKING', 'ON'],
        ['MGET', ...Array.from({ length: 2000 }, (_, i) => `k${i}`)],
      ]);
    },
    // No further read, which would evict entries to make space for its own key.
    shows: ({ client, soon }) => soon(() => client.pushes.length === 1999),
  },
  {
    live: ['script-timeout', '20ms'],
    parameter: ['script-timeout', '20'],
    // With the default timeout, the script would block all concurrent tests.
    before: async () => {},
    shows: async ({ ask }) =>
      (await ask('EVAL', 'while true do end', '0')).includes('took longer than 20 ms'),
  },
  {
    live: ['script-hard-timeout', '600ms'],
    parameter: ['script-hard-timeout', '600'],
    // With the default limit the script would run for ten seconds.
    before: async () => {},
    shows: async ({ ask }) =>
      (await ask('EVAL', 'redis.call("set", "k", 1) while true do end', '0')).includes(
        'took longer than 600 ms (script-hard-timeout)',
      ),
  },
  {
    live: ['script-memory', '17mb'],
    parameter: ['script-memory', '17mb'],
    // More than the Lua VM's initial memory.
    shows: async ({ ask }) =>
      (await ask('EVAL', 'return #string.rep("x", 16000000)', '0')).includes('too much memory'),
  },
  {
    live: ['hot-key-samples', '0'],
    parameter: ['hot-key-samples', '0'],
    shows: async ({ running: { node }, client }) => {
      const key = `k${node.stats.commands}`;
      await client.exchange(Array.from({ length: 100 }, () => ['GET', key]));
      return !node.hotKeys.leading().some((rate) => keyText(rate.key.bytes) === key);
    },
  },
  {
    live: ['hot-key-rate', '1'],
    parameter: ['hot-key-rate', '1'],
    shows: async ({ running: { node }, client, soon }) => {
      const isHot = () => node.hotKeys.leading().some((rate) => node.hotKeys.isHot(rate));
      // The rate covers only the last few seconds, and a busy machine may poll late.
      return soon(isHot, () => client.exchange(Array.from({ length: 100 }, () => ['GET', 'k'])));
    },
  },
  {
    parameter: ['maxmemory', '4mb'],
    before: async ({ ask }) => {
      for (let i = 0; i < 24; i++) await ask('SETRANGE', `m${i}`, `${MIB / 2}`, 'x');
    },
    shows: ({ running, soon }) => soon(() => running.node.engine.usedBytes <= 4 * MIB),
  },
  {
    parameter: ['maxmemory-policy', 'noeviction'],
    shows: async ({ ask }) => {
      const replies = new Set<string>();
      for (let i = 0; i < 20; i++) replies.add(await ask('SETRANGE', `p${i}`, `${5 * MIB}`, 'x'));
      return [...replies].some((reply) => reply.startsWith('-OOM'));
    },
  },
  {
    live: ['notify-keyspace-events', 'KEA'],
    parameter: ['notify-keyspace-events', 'KEA'],
    shows: async ({ running, ask }) => {
      await using listener = await WireClient.to(running.port);
      await listener.ask('SUBSCRIBE', '__keyspace@0__:k');
      await ask('SET', 'k', 'v');
      // The published message arrives before the reply.
      return String(await listener.ask('PING')).includes('keyspace');
    },
  },
  {
    parameter: ['requirepass', 'open sesame'],
    shows: async ({ running }) => {
      await using client = await WireClient.to(running.port);
      return String(await client.ask('GET', 'k')).startsWith('-NOAUTH');
    },
  },
  {
    live: ['latency-monitor-threshold', '1ms'],
    parameter: ['latency-monitor-threshold', '1'],
    shows: async ({ running, ask }) => {
      running.node.latency.add('command', 5000);
      return (await ask('LATENCY', 'LATEST')) !== '*0\r\n';
    },
  },
];

/** The node settings that result from a cluster config document. */
function asPushed([name, value]: readonly [LiveSettingName, string]): Partial<NodeSettings> {
  const meta = [{ host: '127.0.0.1', port: 1 }];
  const { cluster } = nodeOptionsOf({ meta, name: 'n1' });
  return cluster?.settingsOf({ [name]: value }).settings ?? {};
}

async function check(effect: Effect, set: (world: World) => Promise<void>): Promise<void> {
  let aheadMs = 0;
  // Both clocks: the node does not count a step of the wall clock alone as idle time.
  const clock = {
    wallUs: () => (Date.now() + aheadMs) * 1000,
    monotonicUs: () => Math.floor((performance.now() + aheadMs) * 1000),
  };
  await using running = await startCacheNode({ ...NODE_SETTINGS, memoryBytes: 64 * MIB }, clock);
  await using client = await WireClient.to(running.port);
  // A timeout takes effect within two ticks of 100 ms.
  let waitLimitMs = 300;
  const world: World = {
    running,
    client,
    ask: async (...request) => String(await client.ask(...request)),
    advance: (milliseconds) => (aheadMs += milliseconds),
    soon: async (isSo, meanwhile) => {
      for (let waitedMs = 0; waitedMs < waitLimitMs && !isSo(); waitedMs += 10) {
        await meanwhile?.();
        await sleep(10);
      }
      return isSo();
    },
  };
  if (effect.before === undefined) expect(await effect.shows(world)).toBe(false);
  else await effect.before(world);
  await set(world);
  waitLimitMs = 20_000;
  expect(await effect.shows(world)).toBe(true);
}

const byParameter = EFFECTS.flatMap((effect) =>
  effect.parameter === undefined ? [] : [[effect.parameter, effect] as const],
);
const byDocument = EFFECTS.flatMap((effect) =>
  effect.live === undefined ? [] : [[effect.live, effect] as const],
);

it.concurrent.for(byParameter)('CONFIG SET %s takes effect', async ([parameter, effect]) => {
  await check(effect, async ({ ask }) => {
    expect(await ask('CONFIG', 'SET', ...parameter)).toBe('+OK\r\n');
  });
});

it.concurrent.for(byDocument)('%s takes effect in a cluster @all', async ([live, effect]) => {
  await check(effect, async ({ running: { node } }) => {
    Object.assign(node.settings, asPushed(live));
    node.settingsChanged();
  });
});

it('every runtime setting is covered', () => {
  const settable = PARAMETERS.filter(({ write }) => write !== undefined).map(({ name }) => name);
  expect(new Set(byParameter.map(([parameter]) => parameter[0]))).toEqual(new Set(settable));
  const live = Object.keys(LIVE_SETTINGS);
  expect(new Set(byDocument.map(([setting]) => setting[0]))).toEqual(new Set(live));
});

it('a value may be as large as CONFIG SET allows, despite other default limits', async () => {
  await using running = await startCacheNode({ memoryBytes: 512 * MIB });
  await using client = await WireClient.to(running.port);
  const value = Buffer.alloc(130 * MIB);
  expect(String(await client.ask('CONFIG', 'SET', 'proto-max-bulk-len', '256mb'))).toBe('+OK\r\n');
  expect(String(await client.ask('SET', 'k', value))).toBe('+OK\r\n');
  expect(String(await client.ask('STRLEN', 'k'))).toBe(`:${value.length}\r\n`);
});
