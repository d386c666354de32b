/** The servers of a comparison, all on the same core, filled with the same keys. */
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, realpath } from 'node:fs/promises';
import { cpus, release } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { installed, setup as buildPackage } from '../../scripts/test-program.ts';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { Fleet, type Workload } from '../../src/tools/load/index.ts';
import { freePort } from '../../test/harness/redis-server.ts';

export const SERVER_CORE = 0;
export const CLIENT_CORE = 1;

/** The version of development builds. */
const DEVELOPMENT_VERSION = '255.255.255';
const READY_ATTEMPTS = 1000;
const READY_GAP_MS = 50;
export const MEMORY = '2gb';

export interface Contender {
  readonly name: string;
  readonly port: number;
  /** The process that serves, which need not be the one that was started. */
  readonly pid: number;
  stop(): Promise<void>;
}

/** A node on the core of the servers, from the built package. */
export async function startNode(name: string, ...flags: readonly string[]): Promise<Contender> {
  await buildPackage();
  return startNodeOf(installed, name, ...flags);
}

/** Builds another checkout, and returns its package's folder. Its sources would run more slowly. */
export async function packageOf(checkout: string): Promise<string> {
  const builder = pathToFileURL(await realpath(join(checkout, 'scripts/test-program.ts'))).href;
  const code = `await (await import(${JSON.stringify(builder)})).setup()`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '-e', code], {
    cwd: checkout,
  });
  return resolve(checkout, '.cache/installed');
}

/** A node from a package's folder. */
export function startNodeOf(
  folder: string,
  name: string,
  ...flags: readonly string[]
): Promise<Contender> {
  return startPinned(name, (port) => [
    ...[process.execPath, join(folder, 'bin/cachectl.js'), 'node', 'start'],
    ...(flags.includes('--memory') ? [] : ['--memory', MEMORY]),
    ...['--log-level', 'warn', '--listen', `127.0.0.1:${port}`, ...flags],
  ]);
}

/**
 * Waits until the server replies.
 *
 * @param name `redis` is replaced by the name that the server reports
 */
export async function startPinned(
  name: string,
  command: (port: number) => readonly string[],
  cores: readonly number[] = [SERVER_CORE],
): Promise<Contender> {
  const port = await freePort();
  const child = spawn('taskset', ['-c', cores.join(), ...command(port)], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill('SIGTERM');
    await exited;
  };
  for (let attempt = 1; ; attempt++) {
    try {
      const info = await askForInfo(port);
      const pid = Number(/^process_id:(\d+)/m.exec(info)?.[1]);
      return { name: name === 'redis' ? nameIn(info) : name, port, pid, stop };
    } catch (error) {
      if (attempt < READY_ATTEMPTS && child.exitCode === null) {
        await sleep(READY_GAP_MS);
        continue;
      }
      await stop();
      throw new Error(`${name} did not start on port ${port}`, { cause: error });
    }
  }
}

export async function residentBytes(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1]) * 1024;
}

/** Moves all threads of a running process to one core. */
export function pin(pid: number | undefined, core: number): void {
  execFileSync('taskset', ['-a', '-p', '-c', `${core}`, `${pid}`], { stdio: 'ignore' });
}

/** Such as `valkey 9.0.1`, with the allocator if that is not the default. */
export function nameIn(info: string): string {
  const valueOf = (field: string) => new RegExp(`^${field}:(.+)$`, 'm').exec(info)?.[1].trim();
  const kind = valueOf('server_name') ?? 'redis';
  const version = valueOf(`${kind}_version`) ?? valueOf('redis_version') ?? '';
  const allocator = valueOf('mem_allocator') ?? '';
  const name = `${kind} ${version === DEVELOPMENT_VERSION ? 'unstable' : version}`;
  return allocator.startsWith('jemalloc') ? name : `${name} with ${allocator}`;
}

async function askForInfo(port: number): Promise<string> {
  const client = new Redis(port, '127.0.0.1', { lazyConnect: true, retryStrategy: () => null });
  client.on('error', () => {});
  try {
    await client.connect();
    return await client.info();
  } finally {
    client.disconnect();
  }
}

/** Writes all the keys that redis-benchmark uses. */
export async function fill(port: number, keyCount: number, valueBytes: number): Promise<void> {
  const workload: Workload = {
    keyCount,
    keyBytes: { min: 16, max: 16 },
    valueBytes: { min: valueBytes, max: valueBytes },
    ttlMs: undefined,
    readFraction: 0,
    theta: 0,
    seed: 1,
  };
  const address = { host: '127.0.0.1', port };
  await using fleet = await Fleet.open({
    targets: [{ address, tenant: undefined, secret: undefined }],
    workload,
    connections: 8,
    pipeline: 1,
    threads: 1,
    stallMs: 30_000,
  });
  const { answered, errors } = await fleet.fill(0);
  if (answered < keyCount) {
    const [first] = errors.values();
    throw new Error(`port ${port} took ${answered} of ${keyCount} keys: ${first?.example}`);
  }
}

export function describeMachine(): string {
  const [cpu] = cpus();
  return `${cpu.model}, ${cpus().length} cores, Linux ${release()}, Node ${process.version}`;
}
