/** The write-behind queue, across process and machine crashes. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { makeMachine } from '../../../test/harness/simulated/wal.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import { type Codec, codecs } from '../codecs.ts';
import { Journal } from './journal.ts';
import { WriteBehind } from './write-behind.ts';

const SETTINGS = { batchMax: 2, everyMs: 10, attemptsMax: 1_000, journal: 'journal' };

type Source = Map<string, number | undefined>;

/** A machine, its current process, and a source that may reject writes. */
class Service {
  readonly machine = makeMachine();
  readonly source: Source = new Map();
  readonly givenUp: string[] = [];
  readonly queueMax: number;
  isSourceUp = true;
  isSaving = false;
  codec: Codec<number> = codecs.json();
  writes: WriteBehind<number>;

  constructor(queueMax: number) {
    this.queueMax = queueMax;
    this.writes = this.start();
  }

  start(): WriteBehind<number> {
    const { runtime, disk } = this.machine;
    const client: ClientRuntime = {
      ...runtime,
      network: { connect: () => ({ cancel() {} }) },
      openDisk: () => disk,
    };
    const settings = { ...SETTINGS, queueMax: this.queueMax };
    const writes = new WriteBehind<number>(client, settings, {
      encode: (value) => Buffer.from(this.codec.encode(value)),
      decode: async (bytes) => (bytes === undefined ? undefined : this.codec.decode(bytes)),
      save: async (batch) => {
        this.isSaving = true;
        for (let step = 0; step < 4; step++) {
          await new Promise<void>((resolve) => void runtime.timers.after(1, resolve));
        }
        this.isSaving = false;
        // A killed process saves nothing.
        if (writes !== this.writes) await new Promise(() => {});
        if (!this.isSourceUp) throw new Error('the source is down');
        for (const [key, value] of batch) this.source.set(key, value);
      },
      onRestored: () => {},
      onSaved: () => Promise.resolve([]),
      onGivenUp: (batch) => this.givenUp.push(...batch.map(([key]) => key)),
    });
    this.writes = writes;
    return writes;
  }

  /** Runs up to this many simulator events, draining promises before each. */
  async run(events: number): Promise<void> {
    for (let event = 0; event < events; event++) {
      await new Promise(setImmediate);
      if (!this.machine.queue.runNext()) return;
    }
  }

  async settle<T>(promise: Promise<T>): Promise<T | Error> {
    let outcome: { readonly value: T | Error } | undefined;
    promise.then(
      (value) => (outcome = { value }),
      (error: Error) => (outcome = { value: error }),
    );
    await this.until(() => outcome !== undefined);
    return (outcome ?? expect.unreachable()).value;
  }

  /** Runs one event at a time until the condition holds. */
  async until(isSo: () => boolean): Promise<void> {
    for (let events = 0; !isSo(); events++) {
      if (events === 1_000)
        expect.fail(`not so with ${this.writes.length} queued: ${String(isSo)}`);
      await this.run(1);
    }
  }
}

/** A service whose process was killed with the write `k = 1` only in its journal. */
async function killedWithUnsavedWrite(): Promise<Service> {
  const service = new Service(10);
  service.isSourceUp = false;
  expect(await service.settle(service.writes.add('k', 1))).toBeUndefined();
  service.machine.disk.kill();
  return service;
}

test('no accepted write is lost when the process, machine, source or disk fails', async () => {
  const step = fc.record({
    do: fc.constantFrom('write', 'write', 'write', 'run', 'run', 'kill', 'crash', 'source', 'disk'),
    key: fc.constantFrom('a', 'a', 'b', 'c', 'd', 'e'),
    count: fc.nat(12),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 60 }), async (steps) => {
      const service = new Service(4);
      const { disk } = service.machine;
      /** By key: the last accepted value, and later ones that may have been accepted. */
      const wanted = new Map<string, Array<number | undefined>>();
      let value = 0;
      for (const { do: what, key, count } of steps) {
        if (what === 'write') {
          const own = count === 0 ? undefined : ++value;
          const { writes } = service;
          wanted.set(key, [...(wanted.get(key) ?? [undefined]), own]);
          writes.add(key, own).then(
            () => {
              if (writes !== service.writes) return;
              const values = wanted.get(key) ?? [];
              wanted.set(key, values.slice(values.lastIndexOf(own)));
            },
            () => {},
          );
        } else if (what === 'run') await service.run(count);
        else if (what === 'source') service.isSourceUp = count % 2 === 0;
        else if (what === 'disk') disk.capacityBytes = count % 3 === 0 ? 0 : 1e9;
        else {
          await new Promise(setImmediate);
          if (what === 'kill') disk.kill();
          else disk.crash((choices) => count % choices);
          service.start();
        }
      }
      service.isSourceUp = true;
      disk.capacityBytes = 1e9;
      disk.kill();
      service.start();
      await service.settle(service.writes.flush());
      for (const [key, values] of wanted) expect(values).toContain(service.source.get(key));
      expect(service.givenUp).toEqual([]);
    }),
    { numRuns: 150 },
  );
});

test('the journal stays small while one write stays pending, and keeps that write', async () => {
  const service = new Service(200);
  service.isSourceUp = false;
  const often = 'k'.repeat(2_000);
  const { writes } = service;
  expect(await service.settle(writes.add('once', 1))).toBeUndefined();
  for (let round = 0; round < 50; round++) {
    const many = Array.from({ length: 100 }, (_, value) => writes.add(often, round * 100 + value));
    expect(await service.settle(Promise.all(many))).toHaveLength(100);
  }
  const sizes = Array.from(service.machine.disk.image().files.values(), ({ length }) => length);
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(5e6);
  service.isSourceUp = true;
  service.machine.disk.kill();
  await service.settle(service.start().flush());
  expect(service.source).toEqual(
    new Map([
      ['once', 1],
      [often, 4_999],
    ]),
  );
});

test('a key that is rewritten during its save is not marked as saved', async () => {
  const service = new Service(10);
  const { writes } = service;
  await service.settle(writes.add('k', 1));
  await service.until(() => service.isSaving);
  await service.settle(writes.add('k', 2));
  await service.until(() => !service.isSaving);
  service.isSourceUp = false;
  await service.run(20);
  service.machine.disk.kill();
  service.isSourceUp = true;
  await service.settle(service.start().flush());
  expect(service.source.get('k')).toBe(2);
});

test('a flush waits only for earlier writes, however many arrive meanwhile', async () => {
  const service = new Service(1_000);
  const { writes } = service;
  for (let value = 0; value < 5; value++) await service.settle(writes.add(`k${value}`, value));
  let isFlushed = false;
  void writes.flush().then(() => (isFlushed = true));
  for (let round = 0; !isFlushed; round++) {
    expect(round).toBeLessThan(100);
    for (let more = 0; more < 5; more++) {
      await service.settle(writes.add(`more${round}:${more}`, 1));
    }
  }
  expect([0, 1, 2, 3, 4].map((value) => service.source.get(`k${value}`))).toEqual([0, 1, 2, 3, 4]);
  expect(writes.length).toBeGreaterThan(0);
});

test('a write that its codec rejects stays in the journal unchanged', async () => {
  const { runtime, disk, queue, logged } = makeMachine();
  const settle = async (promise: Promise<unknown>): Promise<unknown> => {
    const end = Promise.withResolvers<void>();
    promise.then(() => end.resolve(), end.reject);
    while (queue.runNext()) await new Promise(setImmediate);
    await end.promise;
    return promise;
  };
  const refuse = (): never => {
    throw new Error('a value of today');
  };
  const journal = new Journal(runtime, 'journal', refuse);
  await settle(journal.open());
  await settle(journal.append('old', Buffer.from('1'), () => {}));
  for (let round = 0; round < 3; round++) {
    const changes = Array.from({ length: 500 }, () => journal.append('new', undefined, () => {}));
    await settle(Promise.all(changes));
  }
  expect(logged.map(({ message }) => message)).toContainEqual(
    "'old' cannot be written again: Error: a value of today",
  );
  disk.kill();
  const left = await settle(new Journal(runtime, 'journal', refuse).open());
  expect(left).toMatchObject([{ key: 'old', value: Uint8Array.of(49) }, { key: 'new' }]);
});

test('an async codec failure on journal replay is reported by the next write', async () => {
  const service = await killedWithUnsavedWrite();
  const cause = new Error('late');
  service.codec = { encode: String, decode: () => Promise.reject(cause) as never };
  expect(await service.settle(service.start().add('l', 2))).toMatchObject({
    code: 'ERR_CACHECTL_VALUE',
    cause,
  });
});

test('a journal that failed to load at startup is replayed later, even without new writes', async () => {
  const service = await killedWithUnsavedWrite();
  const { codec } = service;
  service.codec = { encode: String, decode: () => Promise.reject(new Error('now')) as never };
  expect(await service.settle(service.start().ready())).toBeInstanceOf(Error);
  service.codec = codec;
  service.isSourceUp = true;
  await service.run(500);
  expect(service.source.get('k')).toBe(1);
});

test('a closed store stops retrying its journal', async () => {
  const service = await killedWithUnsavedWrite();
  let tries = 0;
  const decode = () => Promise.reject(new Error(`try ${(tries += 1)}`)) as never;
  service.codec = { encode: String, decode };
  await service.settle(service.start().ready());
  await service.settle(service.writes.close());
  const before = tries;
  await service.run(500);
  expect(tries).toBe(before);
});

test('a repeated save does not overwrite a newer write', async () => {
  const service = new Service(4);
  const { writes, source } = service;
  await service.settle(writes.add('k', 1));
  await service.settle(writes.flush());
  const again = [writes.add('k', 2), writes.addAgain('k', 1)];
  await service.settle(Promise.all(again));
  await service.settle(writes.addAgain('k', 1));
  await service.settle(writes.flush());
  expect(source.get('k')).toBe(2);
  await service.settle(writes.addAgain('k', 3));
  await service.settle(writes.flush());
  expect(source.get('k')).toBe(3);
});
