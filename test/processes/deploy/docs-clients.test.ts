/**
 * Runs the examples of docs/clients.md, and the tenant's backup of docs/backups.md, on the cluster
 * that the page creates. The tests run in order.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { cachectlBin } from '../../harness/cachectl.ts';
import { PYTHON, redisPyIsMissing } from '../../harness/python.ts';
import { until } from '../../harness/until.ts';

const root = join(import.meta.dirname, '../../..');
/** The ports are fixed, so each run has addresses of its own. */
const network = `127.${1 + ((process.pid >> 8) % 250)}.${process.pid % 256}.`;

const blocks = ['clients', 'backups'].flatMap((name) => {
  const page = readFileSync(join(root, `docs/${name}.md`), 'utf8');
  return Array.from(page.matchAll(/^```(\w+).*?\n(.*?)^```$/gms), (match) => ({
    place: `${name}.md:${page.slice(0, match.index).split('\n').length}`,
    language: match[1],
    code: match[2].replaceAll('10.0.0.', network).replace('4gb', '64mb'),
  }));
});
const block = (part: string): string =>
  blocks.find(({ code }) => code.includes(part))?.code ?? 'false';
const examples = blocks.filter(({ language }) => language !== 'sh');

describe('the examples for clients @all', () => {
  let home = '';
  const machines: ChildProcess[] = [];
  const environment = () => ({
    PATH: [home, process.env['PATH']].join(delimiter),
    HOME: home,
    CACHECTL_TIMEOUT: '60s',
  });

  async function shell(script: string): Promise<string> {
    const options = { cwd: home, env: environment(), timeout: 90_000 };
    return (await promisify(execFile)('sh', ['-ec', script], options)).stdout;
  }

  /** Each is repeated if it fails, since a busy machine can delay a proxy or cause a failover. */
  const eventually = async (script: string) =>
    until(script, async () => shell(script), { timeoutMs: 180_000 });

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), 'cachectl-clients-'));
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${cachectlBin}' "$@"\n`;
    writeFileSync(join(home, 'cachectl'), launcher, { mode: 0o755 });
    symlinkSync(join(root, 'node_modules'), join(home, 'node_modules'));
    await shell(block('cachectl init'));
    for (const number of [1, 2, 3, 4]) {
      const script = join(home, `prod/machines/${network}${number}/start.sh`);
      machines.push(spawn(script, { env: environment(), stdio: 'ignore', detached: true }));
    }
    await eventually('cachectl meta set-lease 5s');
    await eventually(block('cachectl apply'));
  });

  afterAll(async () => {
    const running = machines.filter(({ exitCode }) => exitCode === null);
    for (const { pid = NaN } of running) process.kill(-pid, 'SIGKILL');
    await Promise.all(running.map(async (machine) => once(machine, 'exit')));
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  });

  test.for(examples)('$place writes and reads', async ({ language, code }, { skip }) => {
    const isPython = language === 'python';
    skip(isPython && redisPyIsMissing(), 'redis-py is not installed');
    const [program, file] = isPython ? [PYTHON, 'example.py'] : [process.execPath, 'example.mjs'];
    writeFileSync(join(home, file), code);
    expect(await eventually(`${block('cp prod')} exec '${program}' ${file}`)).toBe('hello\n');
  });

  test("a tenant's backup brings a deleted key back", async () => {
    const kv = 'CACHECTL_SECRET_FILE=prod/secrets/app CACHECTL_TENANT=app cachectl kv';
    await eventually(`${kv} set saved before`);
    await eventually(block('cachectl export'));
    await eventually(`${kv} del saved || test $? = 3`);
    await eventually(block('cachectl import'));
    expect(await eventually(`${kv} get saved`)).toBe('before');
  });
});
