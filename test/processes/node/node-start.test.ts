import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { cachectl, exchange, startCachectl } from '../../harness/cachectl.ts';
import { freeBasePort, freePort } from '../../harness/redis-server.ts';
import { until } from '../../harness/until.ts';

const READY = /^node (?<name>\S+) serves 127\.0\.0\.1:(?<port>\d+)$/;
const ANY_PORT = ['--listen', '127.0.0.1:0'];

async function startNode(args: readonly string[] = [], environment = {}) {
  const started = startCachectl(['node', 'start', ...ANY_PORT, ...args], environment);
  const ready = await started.line(READY);
  return { ...started, name: ready.groups?.['name'], port: Number(ready.groups?.['port']) };
}

/** Where glibc keeps memory for single threads: 64 MiB each, at a multiple of that, used from the start. */
function arenasOf(pid: number | undefined): number {
  const size = 64 * 1024 ** 2;
  const areas = readFileSync(`/proc/${pid}/maps`, 'latin1').matchAll(/^(\w+)-(\w+) (\S+)/gm);
  const ranges = Array.from(areas, ([, from, to, mode]) => ({
    from: Number.parseInt(from, 16),
    to: Number.parseInt(to, 16),
    mode,
  }));
  return ranges.filter(({ from, to, mode }, index) => {
    const rest = ranges[index + 1];
    const isUsed = mode === 'rw-p' && from % size === 0;
    return isUsed && rest?.mode === '---p' && rest.from === to && rest.to === from + size;
  }).length;
}

/** Whether nobody listens there. */
async function isRefused(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  try {
    await once(socket, 'connect');
    return false;
  } catch {
    return true;
  } finally {
    socket.destroy();
  }
}

describe('cachectl node start', () => {
  test.each(['SIGINT', 'SIGTERM'] as const)('serves, and stops cleanly at %s', async (signal) => {
    await using node = await startNode(['--name', 'n7']);
    expect(node.name).toBe('n7');
    const set = '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nvalue\r\n';
    expect(await exchange(node.port, set, 5)).toBe('+OK\r\n');
    expect(await exchange(node.port, 'GET k\r\n', 11)).toBe('$5\r\nvalue\r\n');
    node.process.kill(signal);
    const { exit, words } = await node.ended();
    expect(words).toContain('stopped');
    expect(exit).toBe(0);
  });

  test.runIf(process.platform === 'linux')(
    'keeps no freed memory for each thread @all',
    async () => {
      await using node = await startNode();
      expect(arenasOf(node.process.pid)).toBe(0);
      await using other = await startNode([], { MALLOC_ARENA_MAX: '8' });
      expect(arenasOf(other.process.pid)).toBeGreaterThan(0);
    },
  );

  // It waits for them at each collection of garbage: on a busy machine, others would go first for seconds.
  test.runIf(process.platform === 'linux')('puts no thread that compiles last', async () => {
    await using node = await startNode();
    const threads = `/proc/${node.process.pid}/task`;
    const niceOf = (thread: string | number | undefined) => {
      const fields = readFileSync(`${threads}/${thread}/stat`, 'utf8').replace(/^.*\) /, '');
      return Number(fields.split(' ')[16]);
    };
    const compilers = readdirSync(threads).filter(
      (thread) => readFileSync(`${threads}/${thread}/comm`, 'utf8') === 'node-V8Worker\n',
    );
    expect(compilers.length).toBeGreaterThan(0);
    const own = niceOf(node.process.pid);
    for (const thread of compilers) expect(niceOf(thread)).toBe(own);
  });

  test('opens its port once, and clients that come early wait', async () => {
    const port = await freePort();
    await using node = startCachectl(['node', 'start', '--listen', `127.0.0.1:${port}`]);
    await until('the port is open', async () => !(await isRefused(port)));
    const early = exchange(port, 'PING\r\n', 7);
    let isReady = false;
    const ready = node.line(READY).then(() => (isReady = true));
    while (!isReady) {
      expect(await isRefused(port)).toBe(false);
      await sleep(1);
    }
    await ready;
    expect(await early).toBe('+PONG\r\n');
  });

  test('a client that may administer stops it by SHUTDOWN, and lets it sleep where that is allowed', async () => {
    await using node = await startNode(['--enable-debug-command', 'local']);
    expect(await exchange(node.port, 'DEBUG SLEEP 0.1\r\n', 5)).toBe('+OK\r\n');
    const refused = '-ERR persistence is not supported: use SHUTDOWN NOSAVE\r\n';
    expect(await exchange(node.port, 'SHUTDOWN SAVE\r\n', refused.length)).toBe(refused);
    const socket = connect(node.port, '127.0.0.1');
    socket.end('SHUTDOWN\r\n');
    const { exit, words } = await node.ended();
    expect(words).toContain('stopped');
    expect(exit).toBe(0);
  });

  test('waits at its stop for a client that reads slowly, and a second Ctrl-C ends it at once @all', async () => {
    await using node = await startNode(['--max-value-size', '64mb']);
    const value = Buffer.alloc(32 * 1024 * 1024);
    const reader = connect(node.port, '127.0.0.1').pause();
    reader.on('error', () => undefined);
    await once(reader, 'connect');
    reader.write(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${value.length}\r\n`);
    reader.write(value);
    reader.write('\r\nGET k\r\n');
    const length = () => exchange(node.port, 'STRLEN k\r\n', 3);
    await expect.poll(length, { timeout: 60_000 }).not.toBe(':0\r\n');

    node.process.kill('SIGINT');
    // It has heard the first one when it takes no more clients; a second one soon after would count as
    // the same.
    await expect.poll(() => isRefused(node.port), { timeout: 60_000 }).toBe(true);
    await sleep(300);
    expect(node.process.exitCode).toBeNull();
    node.process.kill('SIGINT');
    // Had it gone on waiting for the reader, it would end with 0.
    expect((await node.ended()).exit).toBe(130);
    reader.destroy();
  });

  test('a flag wins over the environment, and that over the file', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'cachectl-start-'));
    const file = join(directory, 'node.yaml');
    writeFileSync(file, 'name: from-file\nmax-request-size: 2kb\nmax-inline-size: 64\n');
    try {
      const environment = { CACHECTL_MAX_INLINE_SIZE: '96', CACHECTL_NAME: 'from-environment' };
      await using node = await startNode(['--config', file, '--name', 'from-flag'], environment);
      expect(node.name).toBe('from-flag');
      const set = (length: number) => exchange(node.port, `SET k ${'1'.repeat(length)}\r\n`, 5);
      expect(await set(80)).toBe('+OK\r\n');
      expect(await set(90)).toMatch(/^-ERR Protocol error/);
      const value = '1'.repeat(3000);
      const request = `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${value.length}\r\n${value}\r\n`;
      expect(await exchange(node.port, request, 5)).toMatch(/^-ERR /);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  test('takes no client without the secret, which is given in the environment only', async () => {
    await using node = await startNode([], { CACHECTL_SECRET: 'open-sesame' });
    expect(await exchange(node.port, 'GET k\r\n', 5)).toMatch(/^-NOAUTH /);
  });

  test('says which address is taken, and exits with 1 @all', async () => {
    await using first = await startNode();
    const { exit, out, words } = await cachectl([
      'node',
      'start',
      '--listen',
      `127.0.0.1:${first.port}`,
    ]);
    expect(words).toContain(`cannot listen on 127.0.0.1:${first.port}: the port is in use`);
    expect(out).toBe('');
    expect(exit).toBe(1);
  });

  test.each([
    [['--memory', '1kb'], "--memory is '1kb', which is not a size"],
    [['--memory', '64gb'], 'from 1mb to 15872mb'],
    [
      ['--policy', 'fifo'],
      "--policy is 'fifo', which is not one of lru, lfu, tinylfu, noeviction,",
    ],
    [['--listen', 'here'], "--listen is 'here', which is not host:port"],
    [['--max-clients', '0'], "--max-clients is '0', which is not a whole number from 1"],
    [['--idle-timeout', '5'], "--idle-timeout is '5', which is not a duration"],
    [['--name', '../x'], "--name is '../x', which is not up to 63 letters"],
    [['--secret', 'x'], 'Nonexistent flag: --secret'],
    [['--config', '/nonexistent.yaml'], '/nonexistent.yaml'],
  ])('%j is refused with exit code 2', async (args, message) => {
    const { exit, out, words } = await cachectl(['node', 'start', ...args]);
    expect(words).toContain(message);
    expect(out).toBe('');
    expect(exit).toBe(2);
  });
});

describe('cachectl dev @all', () => {
  test('prints where to connect and what to try, serves there, and stops at Ctrl-C', async () => {
    const port = await freeBasePort();
    await using dev = startCachectl([
      ...['dev', '--base-port', `${port}`, '--memory', '32mb'],
      ...['--nodes', '2', '--meta', '1'],
    ]);
    await dev.line(/^n2 /);
    expect(await exchange(port, 'PING\r\n', 7)).toBe('+PONG\r\n');
    expect(await exchange(port + 1, 'PING\r\n', 7)).toBe('+PONG\r\n');
    dev.process.kill('SIGINT');
    const { exit, out, words } = await dev.ended();
    const rows = out
      .trimEnd()
      .split('\n')
      .map((line) => line.split(/ +/).slice(0, 4).join(' '));
    expect(rows).toEqual([
      'NAME ROLE ADDRESS HTTP',
      `m1 meta 127.0.0.1:${port + 100} 127.0.0.1:${port + 180}`,
      `n1 node 127.0.0.1:${port} 127.0.0.1:${port + 80}`,
      `n2 node 127.0.0.1:${port + 1} 127.0.0.1:${port + 81}`,
    ]);
    expect(words).toContain(`export CACHECTL_META=127.0.0.1:${port + 100}`);
    expect(words).toContain('Stopped.');
    expect(exit).toBe(0);
    await expect(exchange(port, 'PING\r\n', 7)).rejects.toThrow('ECONNREFUSED');
  });

  test('takes its processes along, however it ends', async () => {
    const port = await freeBasePort();
    const dev = startCachectl([
      ...['dev', '--base-port', `${port}`, '--memory', '32mb'],
      ...['--nodes', '1', '--meta', '1'],
    ]);
    await dev.line(/^n1 /);
    await dev[Symbol.asyncDispose]();
    await until('the node is gone', async () => isRefused(port));
  });

  test.each([
    [['--base-port', '0']],
    [['--base-port', '65500']],
    [['--memory', 'lots']],
    [['--nodes', '-1']],
  ])('refuses %j with exit code 2', async (args) => {
    expect((await cachectl(['dev', ...args])).exit).toBe(2);
  });
});
