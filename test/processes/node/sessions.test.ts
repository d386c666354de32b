/** Connection handling: pauses, suppressed replies, secrets, timeouts and long commands. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { startCacheNode } from '../../harness/cache-node.ts';
import { until } from '../../harness/until.ts';
import { WireClient } from '../../harness/wire-client.ts';

const text = (replies: readonly Buffer[]): string => Buffer.concat(replies).toString('latin1');

describe('CLIENT PAUSE', () => {
  it('WRITE blocks writes, allows reads, and then executes blocked commands in order', async () => {
    await using running = await startCacheNode();
    await using admin = await WireClient.to(running.port);
    await using client = await WireClient.to(running.port);
    await admin.ask('SET', 'k', 'before');
    expect(String(await admin.ask('CLIENT', 'PAUSE', '60000', 'WRITE'))).toBe('+OK\r\n');
    const held = client.exchange([
      ['GET', 'k'],
      ['SET', 'k', 'after'],
      ['GET', 'k'],
    ]);
    await sleep(50);
    expect(String(await admin.ask('GET', 'k'))).toBe('$6\r\nbefore\r\n');
    await admin.ask('CLIENT', 'UNPAUSE');
    expect(text(await held)).toBe('$6\r\nbefore\r\n+OK\r\n$5\r\nafter\r\n');
  });

  it('WRITE blocks PUBLISH, also in a transaction, and suspends expiry', async () => {
    await using running = await startCacheNode();
    await using admin = await WireClient.to(running.port);
    await using clients = new AsyncDisposableStack();
    // In one batch, so that the key cannot expire before the pause.
    await admin.exchange([
      ['SET', 'k', 'v', 'PX', '20'],
      ['CLIENT', 'PAUSE', '60000', 'WRITE'],
    ]);
    let answered = 0;
    const held = [
      [['PUBLISH', 'a', 'm']],
      [['MULTI'], ['PUBLISH', 'a', 'm'], ['EXEC']],
      [['EVAL', 'return 1', '0']],
    ].map(async (requests) => {
      const client = clients.use(await WireClient.to(running.port));
      await client.exchange(requests);
      answered++;
    });
    await expect.poll(async () => String(await admin.ask('GET', 'k'))).toBe('$-1\r\n');
    // Wait for a housekeeping cycle, which would otherwise remove the key.
    await sleep(250);
    expect(String(await admin.ask('INFO', 'stats'))).toContain('expired_keys:0\r\n');
    expect(String(await admin.ask('DBSIZE'))).toBe(':1\r\n');
    expect(answered).toBe(0);
    await admin.ask('CLIENT', 'UNPAUSE');
    await Promise.all(held);
    await expect.poll(async () => String(await admin.ask('DBSIZE'))).toBe(':0\r\n');
  });

  it('ALL still allows CLIENT UNPAUSE', async () => {
    await using running = await startCacheNode();
    await using admin = await WireClient.to(running.port);
    await using client = await WireClient.to(running.port);
    await client.ask('CLIENT', 'PAUSE', '60000', 'ALL');
    const held = client.ask('CLIENT', 'ID');
    await sleep(50);
    expect(running.node.pause.isOn).toBe(true);
    await admin.ask('CLIENT', 'UNPAUSE');
    expect(String(await held)).toMatch(/^:/);
  });

  it('ends after its timeout', async () => {
    await using running = await startCacheNode();
    await using client = await WireClient.to(running.port);
    await client.ask('CLIENT', 'PAUSE', '150', 'ALL');
    expect(String(await client.ask('SET', 'k', 'v'))).toBe('+OK\r\n');
  });
});

describe('DEBUG SLEEP', () => {
  it('is refused by default', async () => {
    await using running = await startCacheNode();
    await using client = await WireClient.to(running.port);
    expect(String(await client.ask('DEBUG', 'SLEEP', '0'))).toMatch(/^-ERR DEBUG command not allo/);
    expect(String(await client.ask('SHUTDOWN'))).toMatch(/^-ERR Errors trying to SHUTDOWN/);
  });
});

describe('CLIENT REPLY', () => {
  it('suppresses replies with SKIP and OFF', async () => {
    await using running = await startCacheNode();
    await using client = await WireClient.to(running.port);
    const replies = await client.exchangeBytes(
      Buffer.from(
        'CLIENT REPLY SKIP\r\nSET a 1\r\nECHO one\r\nCLIENT REPLY OFF\r\nSET b 2\r\nECHO no\r\n' +
          'CLIENT REPLY ON\r\nMGET a b\r\nCLIENT REPLY SKIP\r\nRESET\r\nPING\r\n',
      ),
      4,
    );
    expect(text(replies)).toBe('$3\r\none\r\n+OK\r\n*2\r\n$1\r\n1\r\n$1\r\n2\r\n+PONG\r\n');
  });
});

describe('a node with enough keys to use prefetching', () => {
  it('does not confuse keys at the same offset in its input buffer', async () => {
    await using running = await startCacheNode();
    await using client = await WireClient.to(running.port);
    const fill = Array.from({ length: 64 }, (_, i) => ['SET', `fill${i}`, 'x'.repeat(64 * 1024)]);
    await client.exchange(fill);
    await client.exchange([['SET', 'key1', 'one']]);
    await client.exchange([['SET', 'key2', 'two']]);
    for (let round = 0; round < 20; round++) {
      // Too long to be batched, so both reads use the same buffer. The key of the second request
      // starts at the same offset as the first key of the next read.
      const long = `SET long ${'x'.repeat(5000)}\r\n`;
      const ahead = Buffer.from(`PING\r\n*2\r\n$3\r\nGET\r\n$4\r\nkey1\r\n${long}`);
      expect(text(await client.exchangeBytes(ahead, 3))).toBe('+PONG\r\n$3\r\none\r\n+OK\r\n');
      const keys = Array.from({ length: 1000 }, () => 'key2');
      expect(String(await client.ask('EXISTS', ...keys))).toBe(':1000\r\n');
    }
  });
});

describe('a secret', () => {
  it('is required before any other command', async () => {
    await using running = await startCacheNode({ secret: 'open sesame' });
    await using client = await WireClient.to(running.port);
    expect(String(await client.ask('GET', 'k'))).toBe('-NOAUTH Authentication required.\r\n');
    expect(String(await client.ask('AUTH', 'wrong'))).toMatch(/^-WRONGPASS/);
    expect(String(await client.ask('AUTH', 'default', 'open sesam'))).toMatch(/^-WRONGPASS/);
    expect(String(await client.ask('AUTH', 'shop', 'open sesame'))).toMatch(/^-WRONGPASS/);
    expect(String(await client.ask('HELLO', '3'))).toMatch(/^-NOAUTH/);
    expect(String(await client.ask('AUTH', 'open sesame'))).toBe('+OK\r\n');
    expect(String(await client.ask('SET', 'k', 'v'))).toBe('+OK\r\n');
    await client.ask('RESET');
    expect(String(await client.ask('GET', 'k'))).toMatch(/^-NOAUTH/);
    const hello = await client.ask('HELLO', '3', 'AUTH', 'default', 'open sesame');
    expect(String(hello)).toMatch(/^%7\r\n/);
  });
});

describe('idle clients', () => {
  it('are disconnected after the timeout, and active ones are not', async () => {
    await using running = await startCacheNode({ idleTimeoutMs: 300 });
    await using idle = await WireClient.to(running.port);
    await using active = await WireClient.to(running.port);
    for (let i = 0; i < 12; i++) {
      await sleep(50);
      expect(String(await active.ask('PING'))).toBe('+PONG\r\n');
    }
    expect(idle.isClosed).toBe(true);
    expect(active.isClosed).toBe(false);
  });
});

describe('commands that scan every key', () => {
  it('yield to other clients, and return complete results', async () => {
    await using running = await startCacheNode();
    await using filler = await WireClient.to(running.port);
    const count = 60_000;
    for (let from = 0; from < count; from += 1000) {
      await filler.exchange(
        Array.from({ length: 1000 }, (_, i) => ['SET', `key:${from + i}`, 'v'] as const),
      );
    }
    await using other = await WireClient.to(running.port);
    let isDone = false;
    const keys = filler.ask('KEYS', '*').then((reply) => {
      isDone = true;
      return reply;
    });
    let served = 0;
    while (!isDone) {
      expect(String(await other.ask('PING'))).toBe('+PONG\r\n');
      served++;
    }
    expect(served).toBeGreaterThan(3);
    expect(String((await keys).subarray(0, 8))).toBe(`*${count}\r\n`);
    expect(String(await filler.ask('DBSIZE'))).toBe(`:${count}\r\n`);
  });
});

describe('the slow log', () => {
  it('keeps commands over the threshold, newest first, truncated', async () => {
    await using running = await startCacheNode({ slowlogUs: 0, slowlogLength: 3 });
    await using client = await WireClient.to(running.port);
    await client.ask('SET', 'k', 'x'.repeat(1000));
    await client.ask('PING');
    const log = String(await client.ask('SLOWLOG', 'GET', '-1'));
    expect(log).toMatch(/^\*2\r\n/);
    expect(log).toContain('... (872 more bytes)');
    expect(log.indexOf('PING')).toBeLessThan(log.indexOf('more bytes'));
    for (let i = 0; i < 5; i++) await client.ask('PING');
    expect(String(await client.ask('SLOWLOG', 'LEN'))).toBe(':3\r\n');
    expect(String(await client.ask('CONFIG', 'SET', 'slowlog-log-slower-than', '-1'))).toBe(
      '+OK\r\n',
    );
    expect(String(await client.ask('SLOWLOG', 'RESET'))).toBe('+OK\r\n');
    await client.ask('PING');
    expect(String(await client.ask('SLOWLOG', 'LEN'))).toBe(':0\r\n');
  });
});

describe('CLIENT UNBLOCK', () => {
  it('ends a WAIT with the current count or with an error', async () => {
    await using running = await startCacheNode();
    await using admin = await WireClient.to(running.port);
    await using client = await WireClient.to(running.port);
    const id = String(await client.ask('CLIENT', 'ID')).slice(1, -2);
    expect(String(await admin.ask('CLIENT', 'UNBLOCK', id))).toBe(':0\r\n');
    for (const [how, outcome] of [
      ['TIMEOUT', ':0\r\n'],
      ['ERROR', '-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n'],
    ]) {
      const waiting = client.ask('WAIT', '1', '0');
      await until(
        'it is unblocked',
        async () => String(await admin.ask('CLIENT', 'UNBLOCK', id, how)) !== ':0\r\n',
      );
      expect(String(await waiting)).toBe(outcome);
      expect(String(await client.ask('PING'))).toBe('+PONG\r\n');
    }
  });
});
