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
import { sampled } from '../../harness/effort.ts';

const READY = /^node (?<name>\S+) serves 127\.0\.0\.1:(?<port>\d+)$/;
const ANY_PORT = ['--listen', '127.0.0.1:0'];

async function startNode(args: readonly string[] = [], environment = {}) {
  const started = startCachectl(['node', 'start', ...ANY_PORT, ...args], environment);
  const ready = await started.line(READY);
  return { ...started, name: ready.groups?.['name'], port: Number(ready.groups?.['port']) };
}

/** Counts glibc's per-thread arenas: 64 MiB each, aligned to that size, used from the start. */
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

/** Whether connections to the port are refused. */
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
  test.each(['SIGINT', 'SIGTERM'] as const)('serves, and stops cleanly on %s', async (signal) => {
    await using node = await startNode(['--name', 'n7']);
    expect(node.name).toBe('n7');
    const set = '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nvalue\r\n';
    expect(await exchange(node.port, set, 5)).toBe('+OK\r\n');
    expect(await exchange(node.port, 'GET k\r\n', 11)).toBe('$5\r\nvalue\r\n');
    node.process.kill(signal);
    const { exit, stderr } = await node.ended();
    expect(stderr).toContain('stopped');
    expect(exit).toBe(0);
  });

  test.runIf(process.platform === 'linux')('has no per-thread malloc arenas @all', async () => {
    await using node = await startNode();
    expect(arenasOf(node.process.pid)).toBe(0);
    await using other = await startNode([], { MALLOC_ARENA_MAX: '8' });
    expect(arenasOf(other.process.pid)).toBeGreaterThan(0);
  });

  // Every GC waits for them: at low priority, a busy machine would starve them for seconds.
  test.runIf(process.platform === 'linux')('does not deprioritize compiler threads', async () => {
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

  test('opens its port once, and queues early clients until it is ready', async () => {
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

  test('stops on SHUTDOWN, and accepts DEBUG SLEEP if enabled', async () => {
    await using node = await startNode(['--enable-debug-command', 'local']);
    expect(await exchange(node.port, 'DEBUG SLEEP 0.1\r\n', 5)).toBe('+OK\r\n');
    const refused = '-ERR persistence is not supported: use SHUTDOWN NOSAVE\r\n';
    expect(await exchange(node.port, 'SHUTDOWN SAVE\r\n', refused.length)).toBe(refused);
    const socket = connect(node.port, '127.0.0.1');
    socket.end('SHUTDOWN\r\n');
    const { exit, stderr } = await node.ended();
    expect(stderr).toContain('stopped');
    expect(exit).toBe(0);
  });

  test('waits for a slow reader at shutdown, and exits at once on a second Ctrl-C @all', async () => {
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
    // It has handled the first signal once it refuses connections. A second signal soon after would
    // be treated as a duplicate.
    await expect.poll(() => isRefused(node.port), { timeout: 60_000 }).toBe(true);
    await sleep(300);
    expect(node.process.exitCode).toBeNull();
    node.process.kill('SIGINT');
    // If it had kept waiting for the reader, it would exit with 0.
    expect((await node.ended()).exit).toBe(130);
    reader.destroy();
  });

  test('a flag overrides the environment, which overrides the config file', async () => {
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

  test('requires clients to authenticate if CACHECTL_SECRET is set', async () => {
    await using node = await startNode([], { CACHECTL_SECRET: 'open-sesame' });
    expect(await exchange(node.port, 'GET k\r\n', 5)).toMatch(/^-NOAUTH /);
  });

  test('names the address that is in use, and exits with 1 @all', async () => {
    await using first = await startNode();
    const { exit, out, stderr } = await cachectl([
      'node',
      'start',
      '--listen',
      `127.0.0.1:${first.port}`,
    ]);
    expect(stderr).toContain(`cannot listen on 127.0.0.1:${first.port}: the port is in use`);
    expect(out).toBe('');
    expect(exit).toBe(1);
  });

  test.each(
    sampled(
      [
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
      ],
      4,
    ),
  )('%j is refused with exit code 2', async (args, message) => {
    const { exit, out, stderr } = await cachectl(['node', 'start', ...args]);
    expect(stderr).toContain(message);
    expect(out).toBe('');
    expect(exit).toBe(2);
  });
});

describe('cachectl dev @all', () => {
  test('prints its addresses and next steps, serves, and stops on Ctrl-C', async () => {
    const port = await freeBasePort();
    await using dev = startCachectl([
      ...['dev', '--base-port', `${port}`, '--memory', '32mb'],
      ...['--nodes', '2', '--meta', '1'],
    ]);
    await dev.line(/^n2 /);
    expect(await exchange(port, 'PING\r\n', 7)).toBe('+PONG\r\n');
    expect(await exchange(port + 1, 'PING\r\n', 7)).toBe('+PONG\r\n');
    dev.process.kill('SIGINT');
    const { exit, out, stderr } = await dev.ended();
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
    expect(stderr).toContain(`export CACHECTL_META=127.0.0.1:${port + 100}`);
    expect(stderr).toContain('Stopped.');
    expect(exit).toBe(0);
    await expect(exchange(port, 'PING\r\n', 7)).rejects.toThrow('ECONNREFUSED');
  });

  test('leaves no child processes behind when it is killed', async () => {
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
