import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { cachectl, exchange, startCachectl } from '../../harness/cachectl.ts';
import { freePort } from '../../harness/redis-server.ts';
import { sampled } from '../../harness/effort.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const root = suiteDirectory();

let directories = 0;
const newDirectory = () => join(root, `d${directories++}`);

async function alone(directory: string, more: readonly string[] = []) {
  const port = await freePort();
  const peers = `m1=127.0.0.1:${port}`;
  const own = ['--listen', `127.0.0.1:${port}`, '--peers', peers, '--data-dir', directory];
  const started = startCachectl(['meta', 'start', ...own, ...more]);
  return { ...started, port };
}

describe('cachectl meta start', () => {
  test('serves, explains its port to other protocols, and stops cleanly', async () => {
    await using peer = await alone(newDirectory());
    await peer.line(/^meta peer m1 serves 127\.0\.0\.1:\d+$/);
    expect(await exchange(peer.port, 'PING\r\n', 7)).toBe('+PONG\r\n');
    expect(await exchange(peer.port, 'GET / HTTP/1.1\r\n\r\n', 500)).toContain('not HTTP');
    expect(await exchange(peer.port, 'SET a b\r\n', 500)).toContain('CALL, AUTH and PING');
    peer.process.kill('SIGTERM');
    const { exit, stderr } = await peer.ended();
    expect(stderr).toContain('stopped');
    expect(exit).toBe(0);
  });

  test('listens on the address of its own entry in --peers', async () => {
    const port = await freePort();
    const flags = ['--peers', `m1=127.0.0.1:${port}`, '--data-dir', newDirectory()];
    await using peer = startCachectl(['meta', 'start', ...flags]);
    const [line] = await peer.line(/^.* serves .*$/);
    expect(line).toBe(`meta peer m1 serves 127.0.0.1:${port}`);
  });

  test('refuses data of another cluster or peer, and a directory in use @all', async () => {
    const directory = newDirectory();
    const first = await alone(directory);
    await first.line(/serves/);
    await using second = await alone(directory);
    expect(await second.ended()).toMatchObject({ exit: 1, stderr: expect.stringContaining('use') });
    await first[Symbol.asyncDispose]();

    await using foreign = await alone(directory, ['--cluster', 'other']);
    const other = await foreign.ended();
    expect(other).toMatchObject({ exit: 1, stderr: expect.stringContaining('cachectl') });
    expect(other.stderr).toContain('other');

    const port = await freePort();
    const flags = ['--name', 'm2', '--peers', `m2=127.0.0.1:${port}`, '--data-dir', directory];
    await using renamed = startCachectl([
      'meta',
      'start',
      '--listen',
      `127.0.0.1:${port}`,
      ...flags,
    ]);
    const { exit, stderr } = await renamed.ended();
    expect(exit).toBe(1);
    expect(stderr).toContain('m1');
    expect(stderr).toContain('m2');
  });

  test.each(
    sampled(
      [
        [['--listen', '0.0.0.0:7500'], 'loopback addresses only', 'CACHECTL_ADMIN_TOKEN'],
        [['--peers', 'm1=meta1.example:7500'], '0.0.0.0:7500', 'CACHECTL_ADMIN_TOKEN'],
        [['--name', 'm9'], "--name is 'm9'", '--peers'],
        [['--peers', 'm1'], '--peers', 'unique names and addresses'],
        [['--peers', 'm1=127.0.0.1:1,m1=127.0.0.1:2'], '--peers', 'unique names and addresses'],
        [['--shards', '0'], '--shards', 'from 1 to'],
        [['--replicas', '9'], '--replicas', 'at most 8'],
        [['--name', 'No Name'], '--name', 'a name of up to 63 characters from a-z'],
      ],
      4,
    ),
  )('refuses %j with a message, and creates no directory', async (flags, ...words) => {
    const directory = newDirectory();
    const given = new Set(flags);
    const peers = given.has('--peers') ? [] : ['--peers', 'm1=127.0.0.1:7500'];
    await using peer = startCachectl([
      'meta',
      'start',
      ...peers,
      '--data-dir',
      directory,
      ...flags,
    ]);
    const ended = await peer.ended();
    expect(ended.exit).toBe(2);
    for (const word of words) expect(ended.stderr).toContain(word);
    expect(existsSync(directory)).toBe(false);
  });

  test('refuses a missing or unusable data directory', async () => {
    expect(await cachectl(['meta', 'start', '--peers', 'm1=127.0.0.1:7500'])).toMatchObject({
      exit: 2,
      stderr: expect.stringContaining('--data-dir is missing'),
    });
    const file = newDirectory();
    writeFileSync(file, '');
    await using taken = await alone(file);
    const { exit, stderr } = await taken.ended();
    expect(exit).toBe(1);
    expect(stderr).toContain(`the data directory '${file}' cannot be used`);
  });

  test('reports that its port is in use @all', async () => {
    await using first = await alone(newDirectory());
    await first.line(/serves/);
    const listen = `127.0.0.1:${first.port}`;
    const flags = ['--listen', listen, '--peers', `m1=${listen}`, '--data-dir', newDirectory()];
    const { exit, stderr } = await cachectl(['meta', 'start', ...flags]);
    expect(exit).toBe(1);
    expect(stderr).toContain('the port is in use');
  });

  test('requires the configured token', async () => {
    const directory = newDirectory();
    const port = await freePort();
    const flags = ['--listen', `127.0.0.1:${port}`, '--peers', `m1=127.0.0.1:${port}`];
    await using peer = startCachectl(['meta', 'start', ...flags, '--data-dir', directory], {
      CACHECTL_ADMIN_TOKEN: 'sesame',
    });
    await peer.line(/serves/);
    const call = '*4\r\n$4\r\nCALL\r\n$1\r\n1\r\n$10\r\nnode.leave\r\n$2\r\n{}\r\n';
    expect(await exchange(port, call, 60)).toContain('ERR_CACHECTL_AUTH');
    const auth = '*2\r\n$4\r\nAUTH\r\n$6\r\nsesame\r\n';
    const answer = await exchange(port, auth + call, /reply/);
    expect(answer).toMatch(/^\+OK\r\n/);
    expect(answer).not.toContain('ERR_CACHECTL_AUTH');
  });
});
