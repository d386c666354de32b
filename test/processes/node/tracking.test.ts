/** Client-side caching: which clients get which invalidations, when, and how often. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { startCacheNode, type RunningNode } from '../../harness/cache-node.ts';
import { elementsOf, WireClient, type Argument } from '../../harness/wire-client.ts';

let running: RunningNode;
let writer: WireClient;

beforeAll(async () => {
  running = await startCacheNode({ trackingKeysMax: 100 });
  writer = await WireClient.to(running.port);
});

afterAll(async () => {
  await writer[Symbol.asyncDispose]();
  await running[Symbol.asyncDispose]();
});

beforeEach(async () => {
  await writer.ask('FLUSHALL');
});

async function tracker(...options: Argument[]): Promise<WireClient> {
  const client = await WireClient.to(running.port);
  await client.ask('HELLO', '3');
  expect(String(await client.ask('CLIENT', 'TRACKING', 'ON', ...options))).toBe('+OK\r\n');
  return client;
}

/** The keys invalidated since the last call, after a round trip on the client's connection. */
async function reported(client: WireClient): Promise<string[]> {
  await client.ask('PING');
  return client.pushes.splice(0).map(keyOf);
}

function keyOf(push: Buffer): string {
  const match = /^>2\r\n\$10\r\ninvalidate\r\n(?:\*1\r\n\$\d+\r\n([^]*)\r\n|(_\r\n))$/.exec(
    push.toString('latin1'),
  );
  if (match === null) throw new Error(`not an invalidation: ${String(push)}`);
  return match[2] === undefined ? match[1] : '(all)';
}

describe('default tracking mode', () => {
  it('invalidates a read key once, for every kind of write', async () => {
    await using reader = await tracker();
    const changes: ReadonlyArray<readonly Argument[]> = [
      ['SET', 'k', 'v2'],
      ['APPEND', 'k', 'x'],
      ['SETRANGE', 'k', '0', 'x'],
      ['DEL', 'k'],
      ['UNLINK', 'k'],
      ['PEXPIRE', 'k', '100000'],
      ['EXPIREAT', 'k', '1'],
      ['RENAME', 'k', 'other'],
      ['RENAME', 'source', 'k'],
      ['COPY', 'source', 'k', 'REPLACE'],
      ['GETDEL', 'k'],
      ['GETSET', 'k', 'v3'],
      ['GETEX', 'k', 'EX', '100'],
      ['MSET', 'a', 'b', 'k', 'c'],
      ['SETBIT', 'k', '1', '1'],
      ['SETEX', 'k', '100', 'v'],
    ];
    for (const change of changes) {
      await writer.exchange([
        ['SET', 'k', 'v'],
        ['SET', 'source', 's'],
      ]);
      await reported(reader);
      await reader.ask('GET', 'k');
      await writer.ask(...change);
      await writer.ask('SET', 'k', 'again');
      expect([change, await reported(reader)]).toEqual([change, ['k']]);
    }
  });

  it('does not invalidate unread keys, or any after tracking is turned off', async () => {
    await using reader = await tracker();
    await reader.exchange([
      ['GET', 'a'],
      ['MGET', 'b', 'c'],
    ]);
    await writer.exchange([
      ['SET', 'x', '1'],
      ['SET', 'c', '1'],
    ]);
    expect(await reported(reader)).toEqual(['c']);
    await reader.ask('CLIENT', 'TRACKING', 'OFF');
    await writer.ask('SET', 'a', '1');
    expect(await reported(reader)).toEqual([]);
  });

  it('notifies the writer itself after its reply, unless NOLOOP is set', async () => {
    await using own = await tracker();
    await own.ask('GET', 'k');
    expect(String(await own.ask('SET', 'k', '1'))).toBe('+OK\r\n');
    expect(await reported(own)).toEqual(['k']);
    await using quiet = await tracker('NOLOOP');
    await quiet.ask('GET', 'k');
    await quiet.ask('SET', 'k', '2');
    expect(await reported(quiet)).toEqual([]);
  });

  it('invalidates keys that expire or are flushed', async () => {
    await using reader = await tracker();
    // On a busy machine the key may expire before it is read.
    let short = '';
    for (let ms = 20, isRead = false; !isRead; ms *= 2) {
      short = `for ${ms} ms`;
      await writer.ask('SET', short, 'v', 'PX', `${ms}`);
      isRead = String(await reader.ask('GET', short)) === '$1\r\nv\r\n';
      if (!isRead) await reported(reader);
    }
    await expect.poll(() => reader.pushes).not.toEqual([]);
    expect(await reported(reader)).toEqual([short]);
    await reader.ask('GET', 'k');
    await writer.ask('FLUSHALL');
    expect(await reported(reader)).toEqual(['(all)']);
    await using quiet = await tracker('NOLOOP');
    await quiet.ask('FLUSHALL');
    expect(await reported(quiet)).toEqual(['(all)']);
  });

  it('OPTIN tracks only the command after CLIENT CACHING YES', async () => {
    await using reader = await tracker('OPTIN');
    await reader.exchange([
      ['GET', 'a'],
      ['CLIENT', 'CACHING', 'YES'],
      ['GET', 'b'],
      ['GET', 'c'],
    ]);
    await writer.ask('MSET', 'a', '1', 'b', '1', 'c', '1');
    expect(await reported(reader)).toEqual(['b']);
  });

  it('OPTOUT skips only the command after CLIENT CACHING NO', async () => {
    await using reader = await tracker('OPTOUT');
    await reader.exchange([
      ['CLIENT', 'CACHING', 'NO'],
      ['GET', 'a'],
      ['GET', 'b'],
    ]);
    await writer.ask('MSET', 'a', '1', 'b', '1');
    expect(await reported(reader)).toEqual(['b']);
  });

  it('limits the size of its table by invalidating keys early', async () => {
    await using reader = await tracker();
    for (let i = 0; i < 300; i++) await reader.ask('GET', `key:${i}`);
    expect(running.node.tracking.keys).toBeLessThanOrEqual(100);
    expect((await reported(reader)).length).toBe(200);
  });

  it('invalidates keys evicted from its table for NOLOOP clients too', async () => {
    await using reader = await tracker('NOLOOP');
    const keys = Array.from({ length: 150 }, (_, i) => `key:${i}`);
    for (const key of keys) await reader.ask('GET', key);
    for (const key of keys) await writer.ask('SET', key, 'v');
    expect((await reported(reader)).toSorted()).toEqual(keys.toSorted());
  });

  it('invalidates a key that is too long to track as soon as it is read', async () => {
    await using reader = await tracker();
    const keys = Array.from({ length: 20 }, (_, i) => 'k'.repeat(20_000) + String(i));
    await reader.ask('GET', keys[0]);
    expect(await reported(reader)).toEqual([keys[0]]);
    const shorter = keys.map((key) => key.slice(-1100));
    for (const key of shorter) await reader.ask('GET', key);
    for (const key of shorter) await writer.ask('SET', key, 'v');
    expect((await reported(reader)).toSorted()).toEqual(shorter.toSorted());
  });

  it('removes disconnected clients', async () => {
    const reader = await tracker();
    await reader.ask('GET', 'k');
    await reader[Symbol.asyncDispose]();
    await expect.poll(() => running.node.tracking.clients, { timeout: 60_000 }).toBe(0);
    expect(String(await writer.ask('SET', 'k', '1'))).toBe('+OK\r\n');
  });
});

describe('tracking by prefix', () => {
  it('invalidates every key with a matching prefix, whether read or not', async () => {
    await using reader = await tracker('BCAST', 'PREFIX', 'user:', 'PREFIX', 'item:');
    await writer.exchange([
      ['SET', 'user:1', 'a'],
      ['SET', 'other', 'a'],
      ['SET', 'item:9', 'a'],
      ['SET', 'user:1', 'b'],
    ]);
    expect(await reported(reader)).toEqual(['user:1', 'item:9', 'user:1']);
  });

  it('invalidates every key if no prefix is given', async () => {
    await using reader = await tracker('BCAST');
    await writer.ask('SET', 'anything', 'a');
    expect(await reported(reader)).toEqual(['anything']);
  });
});

it('a command or transaction sends all its invalidations in one push', async () => {
  await using reader = await tracker('BCAST', 'PREFIX', 'a');
  await writer.exchange([
    ['MSET', 'a1', '', 'b', '', 'a2', ''],
    ['MULTI'],
    ...['a3', 'b', 'a4', 'a3'].map((key) => ['INCR', key]),
    ['EXEC'],
  ]);
  await reader.ask('PING');
  const keys = reader.pushes.map((push) => elementsOf(elementsOf(push)[1]).map(String).join(''));
  expect(keys.map((each) => each.replaceAll(/\$\d|\r\n/g, ' ').trim())).toEqual([
    expect.stringMatching(/^a1\s+a2$/),
    expect.stringMatching(/^a3\s+a4$/),
  ]);
});

it('sends tracking-redir-broken as soon as the redirect target has sent QUIT', async () => {
  await using listener = await WireClient.to(running.port);
  const id = String(await listener.ask('CLIENT', 'ID')).slice(1, -2);
  await using reader = await tracker('REDIRECT', id);
  await reader.ask('GET', 'k');
  await listener.ask('QUIT');
  await writer.ask('SET', 'k', 'v');
  await reader.ask('PING');
  expect(reader.pushes.map(String)).toEqual([`>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`]);
});

describe('CLIENT TRACKING refuses', () => {
  it.each([
    [['PREFIX', 'a'], /PREFIX option requires BCAST/],
    [['BCAST', 'OPTIN'], /not compatible with BCAST/],
    [['OPTIN', 'OPTOUT'], /both OPTIN mode and OPTOUT/],
    [['BCAST', 'PREFIX', 'a', 'PREFIX', 'ab'], /overlaps/],
    [['REDIRECT', '99999'], /client ID you want redirect to does not exist/],
    [['NONSENSE'], /syntax error/],
  ])('%j', async (options, reason) => {
    await using client = await WireClient.to(running.port);
    await client.ask('HELLO', '3');
    expect(String(await client.ask('CLIENT', 'TRACKING', 'ON', ...options))).toMatch(reason);
  });

  it('RESP2, which has no pushes', async () => {
    await using client = await WireClient.to(running.port);
    expect(String(await client.ask('CLIENT', 'TRACKING', 'ON'))).toMatch(/-ERR .*HELLO 3/);
  });
});
