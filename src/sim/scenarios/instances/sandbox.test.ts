import { AsyncLocalStorage } from 'node:async_hooks';
import crypto, { randomBytes, randomInt, randomUUID } from 'node:crypto';
import dns from 'node:dns';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import net from 'node:net';
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { simulate } from '../service/simulate.ts';
import { failureOf, logOf, PLAIN, tiny } from './test-support.ts';

/** References captured before the run, as a library loaded earlier would hold them. */
const saved = {
  randomUUID,
  setTimeout,
  setInterval,
  setImmediate,
  Date,
  sleep,
  nextTick: process.nextTick,
};

test('every kind of timer runs in virtual time, also through a saved function', async () => {
  const log = await logOf(async ({ state }) => {
    const startMs = saved.Date.now();
    const note = (what: string) => state.push(`${what} ${Math.round(performance.now() - start)}`);
    const start = performance.now();
    saved.setTimeout(note, 100, 'timeout');
    clearTimeout(setTimeout(note, 110, 'cleared'));
    clearTimeout(Number(setTimeout(note, 120, 'cleared by id')));
    AbortSignal.timeout(200).addEventListener('abort', () => note('signal'));
    const refreshed = setTimeout(note, 250, 'refreshed');
    const interval = saved.setInterval(note, 300, 'interval');
    await saved.sleep(150);
    refreshed.refresh();
    await promisify(setTimeout)(500);
    clearInterval(interval);
    refreshed.refresh();
    await sleep(5350);
    state.push(Math.round((new Date().getTime() - startMs) / 10) * 10);
  });
  expect(log).toEqual([
    ...['timeout 100', 'signal 200', 'interval 300', 'refreshed 400', 'interval 600'],
    ...['refreshed 900', 6000],
  ]);
});

test("a socket's timeout that is set again fires once, in virtual time", async () => {
  const log = await logOf(async ({ state }) => {
    const start = performance.now();
    const socket = new net.Socket();
    socket.on('timeout', () => state.push(Math.round(performance.now() - start)));
    socket.setTimeout(100);
    await sleep(50);
    socket.setTimeout(500);
    await sleep(550);
    socket.setTimeout(2);
    // Real time passes, and virtual time does not.
    for (let i = 0; i < 10; i += 1) await fs.promises.stat(import.meta.filename);
    await sleep(10);
  });
  expect(log).toEqual([550, 602]);
});

test('an instance leaves no finalizer for the garbage collector to call', async () => {
  const registry = new FinalizationRegistry(() => {});
  const [inside, outside] = [{}, {}];
  await logOf(() => registry.register(inside, 1, inside));
  registry.register(outside, 2, outside);
  expect([registry.unregister(inside), registry.unregister(outside)]).toEqual([false, true]);
});

test("a signal to an instance's own pid reaches no real process", async () => {
  using kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  const { oracle } = await failureOf(() => process.kill(process.pid, 'SIGTERM'));
  expect([oracle, kill.mock.calls]).toEqual(['real-io', []]);
});

test('ticks, promises and immediates run in the order of Node.js, and keep their context', async () => {
  const storage = new AsyncLocalStorage<string>();
  const play = (log: unknown[]) =>
    new Promise<unknown[]>((resolve) => {
      const note = (what: string) => void log.push(`${what} ${storage.getStore()}`);
      storage.run('a', setTimeout, () => {
        saved.setImmediate(() => {
          note('immediate');
          process.nextTick(note, 'tick of the immediate');
          setImmediate(resolve, log);
        });
        clearImmediate(setImmediate(note, 'cleared'));
        storage.run('b', () => setImmediate(note, 'second immediate'));
        void Promise.resolve('promise').then(note);
        queueMicrotask(() => note('microtask'));
        saved.nextTick(note, 'tick');
      });
    });
  expect(await logOf(({ state }) => play(state))).toEqual(await play([]));
});

test('a loop of immediates lets virtual time pass', async () => {
  const log = await logOf(async ({ signal, state }) => {
    while (!signal.aborted) await new Promise((resolve) => setImmediate(resolve));
    state.push('stopped');
  });
  expect(log).toEqual(['stopped']);
});

test('clocks, randomness and identity depend on the seed and the instance alone', async () => {
  const draw = (seed: number) =>
    logOf(
      async ({ state }) => {
        const callback = await promisify(randomBytes)(8);
        state.push([
          ...[
            Math.random(),
            saved.randomUUID(),
            globalThis.crypto.randomUUID(),
            randomInt(2 ** 40),
          ],
          ...[randomBytes(8).toString('hex'), callback.toString('hex')],
          crypto.getRandomValues(new Uint32Array(2)).join(),
          crypto.randomFillSync(Buffer.alloc(8), 4).toString('hex'),
          ...[performance.now(), process.hrtime.bigint(), process.hrtime().join()],
          ...[process.pid, os.hostname(), Date.now(), Date()],
        ]);
      },
      { instances: 2 },
      seed,
    ) as Promise<unknown[][]>;
  const [one, other] = await draw(1);
  expect(await draw(1)).toEqual([one, other]);
  const [ofNextSeed] = await draw(2);
  for (let i = 0; i < 13; i += 1) expect(one[i]).not.toEqual(other[i]);
  for (let i = 0; i < 8; i += 1) expect(one[i]).not.toEqual(ofNextSeed[i]);
  expect(one[1]).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  expect(one[7]).toMatch(/^0{8}(?!0{8})/);
});

test('imports, file reads, compression and hashing take no virtual time', async () => {
  const log = await logOf(async ({ state }) => {
    const start = performance.now();
    await import('lru-cache');
    const text = await fs.promises.readFile(import.meta.filename);
    await promisify(fs.readFile)(import.meta.filename);
    state.push(text.equals(await promisify(gunzip)(await promisify(gzip)(text))));
    await promisify(gunzip)(text).catch(() => state.push('not gzip'));
    await promisify(crypto.pbkdf2)('secret', 'salt', 1000, 16, 'sha256');
    await new Promise((resolve) => fs.stat('.', () => setImmediate(resolve)));
    await crypto.subtle.digest('SHA-256', text);
    state.push(performance.now() - start);
  });
  expect(log).toEqual([true, 'not gzip', 0]);
});

test('a module that draws random numbers as it loads does not change the first run', async () => {
  const folder = fs.mkdtempSync(`${os.tmpdir()}/cachectl-`);
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  fs.writeFileSync(`${folder}/lazy.cjs`, 'exports.salt = Math.random();');
  const run = () =>
    simulate(tiny(), {
      ...PLAIN,
      state: (): number[] => [],
      service({ state }) {
        createRequire(import.meta.url)(`${folder}/lazy.cjs`);
        state.push(Math.random());
      },
    });
  expect(await run()).toEqual(await run());
});

test('a paused instance runs nothing until resumed, and a killed one stops for good', async () => {
  const log = await logOf(
    async ({ name, restarts, signal, state }) => {
      const start = performance.now();
      try {
        while (!signal.aborted) {
          await sleep(300);
          state.push(`${name}.${restarts} ${Math.round((performance.now() - start) / 100)}`);
        }
      } finally {
        state.push(`${name}.${restarts} ends`);
      }
    },
    {
      instances: 3,
      timeline: [
        { at: '100ms', do: 'pause', who: 'i1', for: '700ms' },
        { at: '400ms', do: 'crash', who: 'i2' },
        { at: '400ms', do: 'crash', who: 'i3', restart: '450ms' },
      ],
    },
  );
  expect(log.map(String).toSorted()).toEqual([
    ...['i1.0 11', 'i1.0 8', 'i1.0 ends', 'i2.0 3'],
    ...['i3.0 3', 'i3.1 3', 'i3.1 ends'],
  ]);
});

test('code outside the simulation keeps the real clock and file system during a run', async () => {
  const stop = new AbortController();
  let started: (() => void) | undefined;
  const running = simulate(tiny({ lasts: '10m' }), {
    signal: stop.signal,
    service: ({ stopped }) => (started?.() === undefined ? stopped : undefined),
  });
  const beforeMs = Date.now();
  await new Promise<void>((resolve) => (started = resolve));
  await sleep(1);
  expect(Date.now()).toBeGreaterThanOrEqual(beforeMs);
  expect(os.hostname()).not.toBe('i1');
  fs.rmSync(fs.mkdtempSync(`${os.tmpdir()}/cachectl-`), { recursive: true });
  stop.abort(new Error('enough'));
  await expect(running).rejects.toThrow('enough');
});

test('a failed run restores all patched globals and leaves no timer behind', async () => {
  const owners = [
    ...[globalThis, Date, Date.prototype, Math, performance, process, process.hrtime, console],
    ...[crypto, globalThis.crypto, crypto.subtle, dns, fs, fs.promises, net.Socket.prototype],
  ];
  const snapshot = () => [
    owners.map((owner) => Object.getOwnPropertyDescriptors(owner)),
    randomUUID,
  ];
  const service = () => {
    timer = setInterval(() => {}, 10);
    throw new Error('broken');
  };
  let timer: NodeJS.Timeout | undefined;
  // The first run loads the lazy properties of Node.js.
  await failureOf(service);
  const before = snapshot();
  await failureOf(service);
  expect(snapshot()).toEqual(before);
  expect(timer).toMatchObject({ _destroyed: true });
});
