/**
 * The time to stop with a save and to start again, compared with `redis-server` and its RDB file.
 *
 * A start lasts from the spawn until the server answers that it has all keys, with the file in the page
 * cache. Each server runs on one core. Exits with 1 if the median warm start is slower than a peer's.
 *
 *     npm run bench -- warm-restart [--keys 5000000] [--value 100] [--type string|hash|mixed]
 *       [--rounds 3] [--server PATH ...]
 *
 * `mixed` is the small keys of all types that the import benchmark uses, and ignores `--value`.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { cachectlBin } from '../test/harness/cachectl.ts';
import { freePort } from '../test/harness/redis-server.ts';
import { WireClient } from '../test/harness/wire-client.ts';
import { clientOf, fill } from '../test/processes/transfer/data.ts';
import { describeMachine, SERVER_CORE } from './support/redis-servers.ts';

const BATCH_KEYS = 5000;
const HASH_FIELDS = 5;
/** Every other key has this TTL. */
const TTL_SECONDS = '86400';
const POLL_MS = 10;
const TICKS_A_SECOND = 100;

const { values: flags } = parseArgs({
  options: {
    keys: { type: 'string', default: '5000000' },
    value: { type: 'string', default: '100' },
    type: { type: 'string', default: 'string' },
    rounds: { type: 'string', default: '3' },
    server: { type: 'string', multiple: true, default: ['redis-server'] },
  },
});
const [keys, valueBytes, rounds] = [flags.keys, flags.value, flags.rounds].map(Number);
const isKnownType = ['string', 'hash', 'mixed'].includes(flags.type);
if (![keys, valueBytes, rounds].every((one) => one >= 1) || !isKnownType) {
  process.stderr.write(
    'bench warm-restart: counts must be positive, and --type string, hash or mixed\n',
  );
  process.exit(2);
}

type Command = (port: number, directory: string) => readonly string[];

/** Random values, so that Redis does not compress them. */
function requestsFor(first: number, count: number): string[][] {
  const text = randomBytes(count * valueBytes).toString('base64');
  const fieldBytes = Math.ceil(valueBytes / HASH_FIELDS);
  return Array.from({ length: count }, (_, at) => {
    const key = `key:${String(first + at).padStart(12, '0')}`;
    const value = text.slice(at * valueBytes, (at + 1) * valueBytes);
    const hasTtl = at % 2 === 1;
    if (flags.type === 'string')
      return [['SET', key, value, ...(hasTtl ? ['EX', TTL_SECONDS] : [])]];
    const fields = Array.from({ length: HASH_FIELDS }, (__, field) => [
      `field${field}`,
      value.slice(field * fieldBytes, (field + 1) * fieldBytes),
    ]);
    return [['HSET', key, ...fields.flat()], ...(hasTtl ? [['EXPIRE', key, TTL_SECONDS]] : [])];
  }).flat();
}

async function load(client: WireClient, port: number): Promise<void> {
  if (flags.type === 'mixed') {
    using writer = clientOf(port);
    await fill(writer, keys);
    return;
  }
  for (let first = 0; first < keys; first += BATCH_KEYS) {
    await client.exchange(requestsFor(first, Math.min(BATCH_KEYS, keys - first)));
  }
}

/** The reply to `DBSIZE`; undefined until the server listens and has loaded. */
async function sizeAt(port: number): Promise<number | undefined> {
  await using client = await WireClient.to(port).catch(() => undefined);
  const reply = String(await client?.ask('DBSIZE'));
  return reply.startsWith(':') ? Number(reply.slice(1)) : undefined;
}

async function start(command: readonly string[], port: number, expectedKeys: number) {
  const startMs = performance.now();
  const child = spawn('taskset', ['-c', `${SERVER_CORE}`, ...command], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  const stop = async (): Promise<number> => {
    const stopMs = performance.now();
    child.kill('SIGTERM');
    await exited;
    return (performance.now() - stopMs) / 1000;
  };
  let size = await sizeAt(port);
  for (; size === undefined && child.exitCode === null; size = await sizeAt(port))
    await sleep(POLL_MS);
  const seconds = (performance.now() - startMs) / 1000;
  if (size !== expectedKeys) {
    await stop();
    throw new Error(`${command.join(' ')} has ${size} of ${expectedKeys} keys`);
  }
  const client = await WireClient.to(port);
  const pid = /process_id:(\d+)/.exec(String(await client.ask('INFO', 'server')))?.[1];
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ').slice(13, 15);
  return { client, stop, seconds, cpuSeconds: (Number(user) + Number(system)) / TICKS_A_SECOND };
}

const median = (numbers: number[]): number =>
  numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

async function measure(name: string, commandOf: Command) {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-bench-'));
  const port = await freePort();
  let server = await start(commandOf(port, directory), port, 0);
  try {
    await load(server.client, port);
    const runs = [];
    for (let round = 0; round < rounds; round++) {
      const stopSeconds = await server.stop();
      const sizes = readdirSync(directory).map((file) => statSync(join(directory, file)).size);
      server = await start(commandOf(port, directory), port, keys);
      runs.push({ ...server, stopSeconds, fileBytes: Math.max(...sizes) });
    }
    const seconds = median(runs.map((run) => run.seconds));
    const cpuSeconds = median(runs.map((run) => run.cpuSeconds));
    const stopSeconds = median(runs.map((run) => run.stopSeconds));
    process.stdout.write(
      `${name}: start ${seconds.toFixed(2)} s (CPU ${cpuSeconds.toFixed(2)} s), ` +
        `stop ${stopSeconds.toFixed(2)} s, file ${(runs[0].fileBytes / 1e6).toFixed(0)} MB\n`,
    );
    return { seconds, cpuSeconds, stopSeconds };
  } finally {
    await server.client.ask('SHUTDOWN', 'NOSAVE');
    await server.stop();
    rmSync(directory, { recursive: true });
  }
}

const size = flags.type === 'mixed' ? '' : ` of ${valueBytes} B`;
process.stdout.write(`${describeMachine()}\n${keys} keys (${flags.type})${size}\n`);
const memoryBytes = 64 * 1024 ** 2 + 2 * keys * (valueBytes + 150);
const ours = await measure('cachectl', (port, directory) => [
  ...[process.execPath, cachectlBin, 'node', 'start', '--listen', `127.0.0.1:${port}`],
  ...['--memory', `${memoryBytes}`, '--data-dir', directory, '--warm-restart'],
]);
for (const server of flags.server) {
  const theirs = await measure(server, (port, directory) => [
    ...[server, '--port', `${port}`, '--bind', '127.0.0.1', '--dir', directory],
    ...['--save', '86400 1', '--appendonly', 'no'],
  ]);
  const ratio = (of: keyof typeof ours): string => `${(ours[of] / theirs[of]).toFixed(2)}×`;
  process.stdout.write(
    `  cachectl takes ${ratio('seconds')} as long to start (CPU ${ratio('cpuSeconds')}), ` +
      `and ${ratio('stopSeconds')} to stop\n`,
  );
  if (ours.seconds > theirs.seconds) process.exitCode = 1;
}
