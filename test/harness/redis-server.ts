/**
 * A real `redis-server` for tests to compare with. If it is missing, the tests that need it are
 * skipped with a notice, or fail under `CI=true`.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdirSync,
  rmdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { ownMetaAddress } from '../../src/cli/processes/standalone-plans.ts';
import { reportMissing } from './missing.ts';

export interface RedisServer extends AsyncDisposable {
  readonly port: number;
  readonly pid: number;
  stop(): Promise<void>;
}

const START_ATTEMPTS = 5;
const PORT_FIRST = 11_000;
const PORTS = 10_000;
/** A cluster node also listens at this offset above its port, as Redis does. */
export const BUS_PORT_OFFSET = 10_000;
/** The data in test/processes/released names ports in these hundreds, which its peers may dial. */
const HUNDREDS_OF_SAMPLES = new Set([264, 274, 281, 285, 295]);

/** Returns true, and prints a notice, if `redis-server` is missing. Throws under `CI=true`. */
export function redisServerIsMissing(): boolean {
  if (spawnSync('redis-server', ['--version']).status === 0) return false;
  reportMissing('redis-server', 'Debian: apt-get install redis-server');
  return true;
}

/** Starts a server without persistence on a free port of 127.0.0.1, and waits until it is ready. */
export function startRedisServer(...options: string[]): Promise<RedisServer> {
  return startRedisProgram({}, options);
}

interface Launch {
  /** Default: the `redis-server` in `PATH`. */
  readonly program?: string;
  /** The text of a config file, which a Sentinel needs. */
  readonly config?: string;
}

/** Like `startRedisServer`, for another release or with a config file. */
export async function startRedisProgram(
  launch: Launch,
  options: readonly string[],
): Promise<RedisServer> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await startOnce(launch, options);
    } catch (error) {
      if (attempt === START_ATTEMPTS) throw error;
    }
  }
}

/** Another process may take the free port first, so callers retry. */
async function startOnce(
  { program = 'redis-server', config }: Launch,
  options: readonly string[],
): Promise<RedisServer> {
  const port = await freePort();
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-redis-'));
  const args = ['--port', `${port}`, '--bind', '127.0.0.1', '--dir', directory];
  if (config === undefined) args.push('--save', '', '--appendonly', 'no');
  else {
    args.unshift(join(directory, 'redis.conf'));
    writeFileSync(args[0], config);
  }
  const child = spawn(program, [...args, ...options], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const guard = endWithThisProcess(child.pid ?? 0, directory);
  const exited = once(child, 'exit').then(() => {
    guard.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  });
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  let printed = '';
  for await (const chunk of child.stdout) {
    printed += String(chunk);
    if (/Ready to accept connections|Sentinel ID is/.test(printed)) {
      child.stdout.on('data', () => {});
      return { port, pid: child.pid ?? 0, stop, [Symbol.asyncDispose]: stop };
    }
  }
  await exited;
  throw new Error(`redis-server did not start on port ${port}:\n${printed}`);
}

/**
 * Starts a watchdog that kills `pid` and removes its directory when this process exits for any
 * reason. It detects the exit when its stdin pipe closes.
 */
function endWithThisProcess(pid: number, directory: string): ChildProcess {
  const script = 'cat; kill -KILL "$1"; rm -rf "$2"';
  return spawn('sh', ['-c', script, 'guard', `${pid}`, directory], {
    stdio: ['pipe', 'ignore', 'ignore'],
    // Detached, so that it survives a signal to the tests' process group.
    detached: true,
  });
}

/** Port reservations, shared by all test processes of a user. */
const portsGiven = join(tmpdir(), `cachectl-test-ports-${userInfo().uid}`);
/** Longer than a full test run. */
const GIVEN_MS = 30 * 60_000;

/** Reserves a port, unless it is already reserved: its owner may be starting or restarting. */
function take(port: number): boolean {
  const taken = join(portsGiven, `${port}`);
  try {
    mkdirSync(portsGiven, { recursive: true });
    mkdirSync(taken);
    return true;
  } catch {
    const nowMs = Date.now();
    const { mtimeMs = nowMs } = statSync(taken, { throwIfNoEntry: false }) ?? {};
    const isOver = nowMs - mtimeMs > GIVEN_MS;
    if (isOver) utimesSync(taken, nowMs / 1000, nowMs / 1000);
    return isOver;
  }
}

/**
 * A free port whose cluster bus port is also free. Both are below the kernel's ephemeral range,
 * where an outgoing connection could take them before the server listens or while it restarts.
 */
export async function freePort(): Promise<number> {
  return freePorts([0]);
}

/** A port for a standalone node with `--processes`, whose nodes and meta peer use the next ones. */
export async function freeStandalonePort(processes: number): Promise<number> {
  const last = processes === 1 ? 0 : ownMetaAddress({ host: '', port: 0 }, processes).port;
  return freePorts(Array.from({ length: last + 1 }, (_, offset) => offset));
}

/** A base port for `cachectl dev` without a proxy, with up to three nodes and three meta peers. */
export async function freeBasePort(): Promise<number> {
  return freePorts([0, 50, 80, 100, 180].flatMap((first) => [first, first + 1, first + 2]));
}

/** A port at which each of these offsets is free. */
export async function freePorts(offsets: readonly number[]): Promise<number> {
  for (;;) {
    const first = PORT_FIRST + Math.floor(Math.random() * (PORTS - Math.max(...offsets)));
    const ports = offsets.map((offset) => first + offset);
    const hundreds = ports.map((port) => Math.floor((port + BUS_PORT_OFFSET) / 100));
    if (hundreds.some((hundred) => HUNDREDS_OF_SAMPLES.has(hundred))) continue;
    // Reserve first: a probe listens on the port, and would keep its owner from starting.
    const taken = ports.filter(take);
    const probe = (port: number) => [isFree(port), isFree(port + BUS_PORT_OFFSET)];
    const isReserved = taken.length === ports.length;
    if (isReserved && (await Promise.all(ports.flatMap(probe))).every(Boolean)) return first;
    for (const port of taken) rmdirSync(join(portsGiven, `${port}`));
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  server.close();
  await once(server, 'close');
  return true;
}
