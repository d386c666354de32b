import { execFile, execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { chmodSync, chown, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { open, utimes } from 'node:fs/promises';
import { get } from 'node:http';
import { connect as connectSocket, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import sqlite, { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../../sdk/connect.ts';
import { scenario, simulate } from '../service/simulate.ts';
import { failureOf, logOf, tiny } from './test-support.ts';
import type { ServiceOptions } from './types.ts';

type Case = readonly [name: string, service: ServiceOptions['service'], expected: string];

const boom = (): never => {
  throw new Error('boom');
};

test.for<Case>([
  ['throws', boom, 'i1 threw: Error: boom'],
  ['rejects later', () => sleep(5).then(boom), 'i1 threw: Error: boom'],
  ['throws in a timer', () => setTimeout(boom), 'i1 has an uncaught exception: Error: boom'],
  ['throws in an immediate', () => setImmediate(boom), 'uncaught exception: Error: boom'],
  ['throws in a tick', () => process.nextTick(boom), 'uncaught exception: Error: boom'],
  ['throws in a microtask', () => queueMicrotask(boom), 'uncaught exception: Error: boom'],
  ['drops a rejection', () => void sleep(5).then(boom), 'unhandled rejection: Error: boom'],
  [
    'ignores an error event',
    () => new EventEmitter().emit('error', new Error('boom')),
    'without a listener',
  ],
  ['exits', () => process.exit(3), 'i1 called process.exit(3)'],
  ['never settles', () => new Promise(() => {}), 'awaits a promise that nothing resolves'],
  ['sleeps too long', () => sleep(600_000), 'It still has a timeout of 600000 ms'],
  ['leaks an interval', () => setInterval(() => {}, 700), 'leaks a timer: an interval of 700 ms'],
  ['leaks a timeout', () => setTimeout(boom, 60_000), 'leaks a timer: a timeout of 60000 ms'],
  [
    'waits for the clock',
    () => {
      for (const endMs = Date.now() + 5; Date.now() < endMs;) continue;
    },
    'i1 spins: it keeps reading the clock',
  ],
  [
    'blocks on a list',
    ({ seeds }) => new Redis(seeds[0]).blpop('jobs', 0),
    'It still waits for the reply to BLPOP jobs 0',
  ],
])('a service that %s fails with the cause in the message', async ([, service, expected]) => {
  expect((await failureOf(service)).sentence).toContain(expected);
});

test('the report names the line that created a leaked timer', async () => {
  const failure = await failureOf(() => setInterval(() => {}, 1000));
  expect(failure.message).toMatch(/ in i1, \S*bad-services\.test\.ts:\d+/);
});

test('finished or unreferenced timers and an aborted sleep do not fail the run', async () => {
  const log = await logOf(async ({ signal, state }) => {
    setInterval(() => {}, 100).unref();
    setTimeout(() => state.push('late'), 3000);
    await sleep(60_000, undefined, { signal });
  });
  expect(log).toEqual(['late']);
});

// In a process of its own, since an interruption can affect the async hooks of other test files.
test('a service that spins in a loop, in promises or in ticks is stopped, and the next run works', () => {
  const script = `
    import { failureOf, logOf } from ${JSON.stringify(new URL('test-support.ts', import.meta.url))};
    const tick = () => process.nextTick(tick);
    const loop = () => setTimeout(() => { for (;;); });
    for (const service of [loop, async () => { for (;;) await null; }, tick]) {
      console.log((await failureOf(service, { spinTimeoutMs: 200 })).sentence.slice(0, 39));
      console.log(...(await logOf(({ sleep, state }) => sleep(5000).then(() => state.push('ok')))));
    }`;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', script], {
    encoding: 'utf8',
    timeout: 240_000,
  });
  expect(output).toBe('i1 spins: it ran for 0.2 s of real time\nok\n'.repeat(3));
});

let accepted = 0;
const server = createServer((socket) => {
  accepted += 1;
  socket.resume();
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const { port } = server.address() as AddressInfo;
const address = `127.0.0.1:${port}`;
const folder = mkdtempSync(join(tmpdir(), 'cachectl-'));
const file = join(folder, 'written');
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

test.for<Case>([
  ['net', () => connectSocket(port, '127.0.0.1'), `a connection to ${address}`],
  ['ioredis', () => new Redis(address).on('error', () => {}), `a connection to ${address}`],
  ['the SDK', () => connect({ seeds: [address] }), `a connection to ${address}`],
  ['http', () => get(`http://${address}/`), `a connection to ${address}`],
  ['fetch', () => fetch(`http://${address}/`), `fetch(http://${address}/)`],
  ['listen', () => createServer().listen(file), `a server on the socket ${file}`],
  ['execFile', () => execFile('touch', [file]), 'the child process touch'],
  ['execFileSync', () => execFileSync('touch', [file]), 'the child process touch'],
  ['writeFileSync', () => writeFileSync(file, ''), `fs.writeFileSync(${file})`],
  ['open', () => open(file, 'a'), `fs.open(${file}) for writing`],
  ['chmodSync', () => chmodSync(folder, 0o700), `fs.chmodSync(${folder})`],
  ['chown', () => chown(folder, -1, -1, () => {}), `fs.chown(${folder})`],
  ['utimes', () => utimes(folder, 0, 0), `fs.utimes(${folder})`],
  [
    'a handle for reading',
    async () => {
      await using handle = await open(folder);
      await handle.utimes(0, 0);
    },
    `FileHandle.utimes(${folder})`,
  ],
  ['SQLite', () => new sqlite.DatabaseSync(file), `the SQLite file ${file}`],
  [
    'a named import of SQLite',
    () => new DatabaseSync(`${file}.db`).exec('CREATE TABLE visits (n)'),
    'the SQLite file ',
  ],
  ['a backup', () => sqlite.backup(new DatabaseSync(':memory:'), file), `the SQLite file ${file}`],
  [
    'VACUUM INTO',
    () => new DatabaseSync(':memory:').exec(`VACUUM INTO '${file}'`),
    `the SQLite file ${file}`,
  ],
])('real I/O via %s is blocked and reported, even if it is caught', async ([, use, expected]) => {
  const before = accepted;
  const failure = await failureOf(async (context) => {
    try {
      await use(context);
    } catch {
      // The run must still fail.
    }
  });
  expect(failure.oracle).toBe('real-io');
  expect(failure.sentence).toContain(`i1 used real I/O: ${expected}`);
  expect([accepted, existsSync(file)]).toEqual([before, false]);
});

test('a SQLite database in memory, or one that is only read, is allowed', async () => {
  const path = join(folder, 'prices.db');
  const fill = 'CREATE TABLE prices AS SELECT 7 AS price; VACUUM';
  using outside = new DatabaseSync(path);
  outside.exec(fill);
  const log = await logOf(({ state }) => {
    using own = new DatabaseSync(':memory:');
    using read = new DatabaseSync(path, { readOnly: true });
    own.exec(fill);
    for (const each of [own, read])
      state.push(each.prepare("SELECT * FROM prices, json_each('[1]')").get()?.['price']);
  });
  expect(log).toEqual([7, 7]);
});

test('a SQLite statement that was prepared before the run cannot write', async () => {
  using database = new DatabaseSync(join(folder, 'visits.db'));
  database.exec('CREATE TABLE visits (n)');
  const insert = database.prepare('INSERT INTO visits VALUES (1)');
  for (let run = 0; run < 2; run++) {
    expect((await failureOf(() => insert.run())).oracle).toBe('real-io');
    insert.run();
  }
  expect(database.prepare('SELECT * FROM visits').all()).toHaveLength(2);
});

test.for(['new DatabaseSync(file)', "backup(new DatabaseSync(':memory:'), file)"])(
  'a named import of SQLite after that of the simulator creates no file: %s @all',
  (use) => {
    const support = JSON.stringify(join(import.meta.dirname, 'test-support.ts'));
    const script = `const { failureOf } = await import(${support});
      const { backup, DatabaseSync } = await import('node:sqlite');
      const file = ${JSON.stringify(file)};
      console.log((await failureOf(() => ${use})).oracle);`;
    const oracle = execFileSync(process.execPath, ['--input-type=module', '-e', script]);
    expect([String(oracle), existsSync(file)]).toEqual(['real-io\n', false]);
  },
);

test('a connection from outside the run, or from another instance, is refused', async () => {
  const real = connectSocket(port, '127.0.0.1').on('error', () => {});
  await Promise.all([once(real, 'connect'), once(server, 'connection')]);
  const outside = await failureOf(() => real.write('PING\r\n'));
  real.destroy();
  expect(outside.sentence).toContain(`${address} that was opened outside the run`);

  let shared: Redis | undefined;
  const { sentence } = await failureOf(
    async ({ seeds }) => {
      shared ??= new Redis(seeds[0]);
      await sleep(100);
      await shared.get('key');
    },
    {},
    { instances: 2 },
  );
  expect(sentence).toMatch(/^i\d used a connection of i\d\. Create each client inside/);
});

test('a service that is resumed by a real event is reported', async () => {
  const [started, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  void started.promise.then(() => setImmediate(released.resolve));
  const service = (): Promise<void> => {
    started.resolve();
    return released.promise;
  };
  const { sentence } = await failureOf(service, {}, { lasts: '10m' });
  expect(sentence).toContain('it waited for something outside the simulation');
});

test('invalid options and scenarios are rejected with a specific error', async () => {
  const run = (options: object) => simulate(tiny(), { service: () => {}, ...options });
  await expect(run({ service: undefined })).rejects.toThrow('service: must be a function');
  await expect(run({ atend: () => {} })).rejects.toThrow('"atend"');
  await expect(run({ randomFaults: { who: 'proxies' } })).rejects.toThrow("matches 'proxies'");
  expect(() => tiny({ timeline: [{ at: 0, do: 'crash', who: 'i2' }] })).toThrow('there is no i2');
  await expect(simulate(tiny())).rejects.toThrow('instances: needs your code');
  await expect(simulate(scenario({}))).rejects.toThrow('traffic: is missing or empty');
});
