/**
 * Builds `examples/next` and checks that two of its processes share their cache.
 *
 * Needs the registry, and `npm run build` first.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCachectl } from '../test/harness/cachectl.ts';
import { freePort } from '../test/harness/redis-server.ts';

const root = join(import.meta.dirname, '..');
const app = mkdtempSync(join(tmpdir(), 'cachectl-next-'));
const next = join(app, 'node_modules', 'next', 'dist', 'bin', 'next');
const TRIES = 100;

await using node = startCachectl(['node', 'start', '--listen', '127.0.0.1:0']);
const [, cachePort] = await node.line(/serves .*:(\d+)/);
const env = { ...process.env, CACHE: `127.0.0.1:${cachePort}`, NEXT_TELEMETRY_DISABLED: '1' };
const children: ChildProcess[] = [];

async function start(): Promise<string> {
  const port = await freePort();
  const args = [next, 'start', '--hostname', '127.0.0.1', '--port', `${port}`];
  children.push(spawn(process.execPath, args, { cwd: app, env, stdio: 'ignore' }));
  return `http://127.0.0.1:${port}`;
}

/** The page's record of which process rendered it, and when. Retries until the page is served. */
async function madeAt(url: string): Promise<string> {
  for (let attempt = 0; attempt < TRIES; attempt++) {
    const page = await fetch(url).then(
      (response) => response.text(),
      () => '',
    );
    const [made] = /made by process \d+ at [\w.:-]+/.exec(page) ?? [];
    if (made !== undefined) return made;
    await sleep(100);
  }
  throw new Error(`${url} does not show the page`);
}

function check(claim: string, isSo: boolean): void {
  console.log(`${isSo ? 'yes' : 'NO '}  ${claim}`);
  if (!isSo) process.exitCode = 1;
}

try {
  cpSync(join(root, 'examples', 'next'), app, { recursive: true });
  const options = ['--no-audit', '--no-fund', '--ignore-scripts', '--install-links'];
  execFileSync('npm', ['install', ...options, join(root, 'build', 'client')], {
    cwd: app,
    stdio: 'inherit',
  });
  execFileSync(process.execPath, [next, 'build'], { cwd: app, env, stdio: 'inherit' });
  const [first, second] = [await start(), await start()];
  const made = await madeAt(first);
  check('the other process shows what one has made', (await madeAt(second)) === made);
  await fetch(`${second}/revalidate`);
  const remade = await madeAt(first);
  check('what one revalidates is rendered again for the other', remade !== made);
  check('and once for both', (await madeAt(second)) === remade);
  await fetch(`${first}/revalidate?soft`);
  check('softly: the old value is given first', (await madeAt(second)) === remade);
  let last = remade;
  for (let attempt = 0; attempt < TRIES && last === remade; attempt++) {
    await sleep(100);
    last = await madeAt(first);
  }
  check('and then the new one', last !== remade);
} finally {
  for (const child of children) {
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }
  rmSync(app, { recursive: true });
}
