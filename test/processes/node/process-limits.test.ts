/** Operating system limits, and limits on the memory that clients can make a node hold. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { startCacheNode } from '../../harness/cache-node.ts';
import { cachectlBin } from '../../harness/cachectl.ts';
import { WireClient } from '../../harness/wire-client.ts';

const MIB = 1024 * 1024;

/** Reads until the server sends a full line or closes the connection. */
async function firstLine(socket: Socket): Promise<string> {
  let text = '';
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    text += String(chunk);
    if (text.includes('\n')) break;
  }
  return text;
}

test('a low open-file limit reduces max-clients, and excess clients get an error', async () => {
  const shell = 'ulimit -n 60; exec "$0" "$@" 2>&1';
  const args = [process.execPath, cachectlBin, 'node', 'start', '--listen', '127.0.0.1:0'];
  const node = spawn('sh', ['-c', shell, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  const sockets: Socket[] = [];
  try {
    let port = 0;
    let taken = 0;
    for await (const line of createInterface(node.stdout)) {
      taken ||= Number(/max-clients reduced from 20000 to (\d+)/.exec(line)?.[1] ?? 0);
      port = Number(/serves 127\.0\.0\.1:(\d+)/.exec(line)?.[1] ?? 0);
      if (port > 0) break;
    }
    expect(taken).toBeGreaterThan(10);
    const replies: string[] = [];
    for (let count = 0; count < 80; count++) {
      const socket = connect(port, '127.0.0.1');
      sockets.push(socket);
      socket.write('PING\r\n');
      replies.push(await firstLine(socket));
    }
    const served = replies.filter((reply) => reply === '+PONG\r\n');
    const refused = replies.filter((reply) => reply === '-ERR max number of clients reached\r\n');
    expect([served.length, refused.length]).toEqual([taken, 80 - taken]);
    const info = 'INFO stats\r\n';
    sockets[0].write(info);
    expect(String((await once(sockets[0], 'data'))[0])).toContain(
      `rejected_connections:${refused.length}\r\n`,
    );
  } finally {
    for (const socket of sockets) socket.destroy();
    node.kill('SIGKILL');
  }
});

test.each([
  { files: 15_000, asked: [], isWarned: false },
  { files: 15_000, asked: ['--max-clients', '20000'], isWarned: true },
  { files: 5000, asked: [], isWarned: true },
])('$files files, with $asked: warned is $isWarned', async ({ files, asked, isWarned }) => {
  const shell = `ulimit -n ${files}; exec "$0" "$@" 2>&1`;
  const args = [process.execPath, cachectlBin, 'node', 'start', '--listen', '127.0.0.1:0'];
  const node = spawn('sh', ['-c', shell, ...args, ...asked], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    const lines: string[] = [];
    for await (const line of createInterface(node.stdout)) {
      lines.push(line);
      if (line.includes(' serves ')) break;
    }
    expect(lines.some((line) => line.includes('max-clients reduced from 20000'))).toBe(isWarned);
  } finally {
    node.kill('SIGKILL');
  }
});

test('clients with unread replies are disconnected, largest first, and others stay', async () => {
  await using running = await startCacheNode({ unreadBytesMax: 24 * MIB });
  const { node, port } = running;
  await using modest = await WireClient.to(port);
  await modest.ask('SET', 'k', 'v'.repeat(MIB));
  const ask = async (values: number) => {
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    socket.pause();
    await once(socket, 'connect');
    socket.write(`MGET${' k'.repeat(values)}\r\n`);
    return socket;
  };
  // This client reads its reply late, but in time.
  const slow = await ask(9);
  const sockets: Socket[] = [slow];
  for (let count = 0; count < 12; count++) {
    sockets.push(await ask(14));
    expect(String(await modest.ask('PING'))).toBe('+PONG\r\n');
    expect(node.clientMemory.unreadBytes).toBeLessThan(24 * MIB);
  }
  expect(node.stats.disconnectedSlow).toBeGreaterThan(9);
  const info = String(await modest.ask('INFO', 'clients'));
  expect(info).toContain(`unread_reply_bytes:${node.clientMemory.unreadBytes}\r\n`);
  expect(String(await modest.ask('CONFIG', 'GET', 'maxmemory-clients'))).toContain(`${24 * MIB}`);
  let length = 0;
  for await (const chunk of slow) {
    length += (chunk as Buffer).length;
    if (length > 9 * MIB) break;
  }
  expect(length).toBeGreaterThan(9 * MIB);
  for (const socket of sockets) socket.destroy();
  await expect.poll(() => node.clientMemory.unreadBytes).toBe(0);
});

test('a reply larger than the output limit is not built', async () => {
  await using running = await startCacheNode({ unreadBytesMax: 8 * MIB });
  await using client = await WireClient.to(running.port);
  await client.ask('SET', 'k', 'v'.repeat(MIB));
  const keys = (count: number) => Array.from({ length: count }, () => 'k');
  expect((await client.ask('MGET', ...keys(7))).length).toBeGreaterThan(7 * MIB);
  expect(String(await client.ask('MGET', ...keys(2000)))).toMatch(
    /^-ERR the values total 2097152000 bytes, and the output limit is 8388608 /,
  );
  for (let field = 0; field < 9; field++)
    await client.ask('HSET', 'h', `${field}`, 'v'.repeat(MIB));
  for (const asked of [['HGETALL'], ['HVALS'], ['HMGET', ...Array.from('012345678')]]) {
    const reply = String(await client.ask(asked[0], 'h', ...asked.slice(1)));
    expect(reply).toMatch(
      /^-ERR the reply has \d+ bytes(?: or more)?, and the output limit is 8388608 /,
    );
  }
  // The transaction executes, but its reply cannot be delivered.
  const steps = [['INCR', 'n'], ...keys(2000).map((key) => ['GET', key]), ['INCR', 'n']];
  await client.exchange([['MULTI'], ...steps]);
  expect(await client.exchange([['EXEC']])).toEqual([]);
  await using other = await WireClient.to(running.port);
  expect(String(await other.ask('GET', 'n'))).toBe('$1\r\n2\r\n');
  expect(running.node.out.bytes.length).toBeLessThan(32 * MIB);
});

test('clients with the largest partial commands are disconnected first', async () => {
  await using running = await startCacheNode({ inputBytesMax: 4 * MIB });
  const { node, port } = running;
  const half = async (bytes: number) => {
    const client = await WireClient.to(port);
    const head = `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${MIB}\r\n`;
    void client.exchangeBytes(Buffer.from(head + 'v'.repeat(bytes)), 1);
    await expect.poll(() => node.clientMemory.inputBytes).toBeGreaterThan(0);
    return client;
  };
  await using small = await half(100_000);
  const large: WireClient[] = [];
  for (let count = 0; count < 8; count++) large.push(await half(900_000));
  await expect.poll(() => large.filter(({ isClosed }) => isClosed).length).toBeGreaterThan(3);
  expect(node.clientMemory.inputBytes).toBeLessThanOrEqual(4 * MIB);
  expect(small.isClosed).toBe(false);
  for (const client of large) await client[Symbol.asyncDispose]();
});

test.each([
  ['names', (bytes: number) => [['CLIENT', 'SETNAME', 'n'.repeat(bytes)]]],
  [
    'prefixes',
    (bytes: number) => [
      ['HELLO', '3'],
      ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'p'.repeat(bytes)],
    ],
  ],
])('client-supplied %s count toward the input memory limit', async (_what, give) => {
  await using running = await startCacheNode({ inputBytesMax: 4 * MIB });
  const clients: WireClient[] = [];
  for (let count = 0; count < 8; count++) {
    const client = await WireClient.to(running.port);
    clients.push(client);
    await client.exchange(give(900_000));
  }
  await expect.poll(() => clients.filter(({ isClosed }) => isClosed).length).toBeGreaterThan(3);
  expect(running.node.clientMemory.inputBytes).toBeLessThanOrEqual(4 * MIB);
  for (const client of clients) await client[Symbol.asyncDispose]();
});

test('a node on a non-loopback address warns if it has no secret @all', async () => {
  const message = 'can read and write all keys';
  const start = async (host: string, environment: Readonly<Record<string, string>>) => {
    const args = [cachectlBin, 'node', 'start', '--listen', `${host}:0`];
    const node = spawn(process.execPath, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { PATH: process.env['PATH'], ...environment },
    });
    let log = '';
    node.stderr.on('data', (chunk) => (log += String(chunk)));
    await once(node.stdout, 'data');
    node.kill('SIGTERM');
    await once(node, 'close');
    return log;
  };
  expect(await start('0.0.0.0', {})).toContain(message);
  expect(await start('0.0.0.0', { CACHECTL_SECRET: 'open-sesame' })).not.toContain(message);
  expect(await start('127.0.0.1', {})).not.toContain(message);
});

/** Whether this system lets a test run a process as PID 1. */
const canBeFirst = spawnSync('unshare', ['--pid', '--fork', '--mount-proc', 'true']).status === 0;

test.runIf(canBeFirst)('as PID 1, a command exits on a signal during startup', async () => {
  // Without a listener the signal would be lost: it is sent as soon as there is one.
  const first = `const wait = setInterval(() => {
    if (process.listenerCount('SIGTERM') > 0) process.kill(1, 'SIGTERM');
  }, 1); wait.unref();`;
  const early = `data:text/javascript,${encodeURIComponent(first)}`;
  const args = ['--pid', '--fork', '--mount-proc', process.execPath, '--import', early];
  const run = spawn('unshare', [...args, cachectlBin, 'node', 'start', '--listen', '127.0.0.1:0']);
  // A node that was already serving would exit with 0.
  expect(await once(run, 'exit')).toEqual([143, null]);
});

test('standard input is read to EOF, and empty input changes nothing @all', () => {
  const apply = (shell: string) => {
    const rest = 'config apply limits -f - --meta 127.0.0.1:1 --timeout 100ms';
    const command = `${shell} | ${process.execPath} ${cachectlBin} ${rest}`;
    return spawnSync('sh', ['-c', command], { encoding: 'utf8' }).stderr;
  };
  expect(apply('{ sleep 2; echo max-value-size: 2mb; }')).toMatch(/^Error: .*127\.0\.0\.1:1/);
  expect(apply('true')).toContain('standard input is empty, so nothing was changed');
});
