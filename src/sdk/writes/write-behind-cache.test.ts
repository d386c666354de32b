/** Cache contents under write-behind, in simulation. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import { CacheClient } from '../client.ts';
import { CacheWrites } from './cache-writes.ts';
import { NewestWrites } from './newest-writes.ts';
import { UntilDone } from './until-done.ts';
import type { CacheStore, StoreOptions } from './store.ts';
import type { Write } from './write-queue.ts';
import { answerAfter, Caller } from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';

class Service {
  readonly world: SdkWorld = new SdkWorld();
  readonly source = new Map<string, unknown>();
  isSourceUp = true;
  readonly clients: CacheClient[] = [];
  timers = this.world.runtime.timers;

  async store(
    options: Partial<StoreOptions<unknown>> = {},
    callsPerNodeMax = 1_000,
  ): Promise<CacheStore<unknown>> {
    const { runtime } = this.world;
    const client: ClientRuntime = {
      ...runtime,
      timers: this.timers,
      openDisk: () => runtime.disk,
    };
    const cache = await this.world.settled(
      CacheClient.connect(client, { seeds: ['node:7400'], callsPerNodeMax }),
    );
    this.clients.push(cache);
    return cache.store<unknown>({
      load: (key) => this.source.get(key),
      save: (writes) => {
        if (!this.isSourceUp) throw new Error('the source is down');
        for (const [key, value] of writes) {
          if (value === undefined) this.source.delete(key);
          else this.source.set(key, value);
        }
      },
      write: 'behind',
      ...options,
    });
  }

  /** Stores of separate clients. */
  async stores(count: number, options: Partial<StoreOptions<unknown>> = {}) {
    const stores: Array<CacheStore<unknown>> = [];
    while (stores.length < count) stores.push(await this.store(options));
    return stores;
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.world.settled(promise);
  }
}

describe('a write-behind write', () => {
  test('snapshots its value, and gives each reader its own copy', async () => {
    const service = new Service();
    const store = await service.store();
    const [own, same] = [new Date(0), new Date(5)];
    const user = { name: 'Ada', born: own };
    await service.until(store.set('changed', user));
    await service.until(store.set('same', { born: same }));
    const early = await service.until(store.get('changed'));
    expect(early).toEqual({ name: 'Ada', born: own.toISOString() });
    user.name = 'changed';
    Object.assign(Object(early), { name: 'changed, too' });
    expect(await service.until(store.get('changed'))).toMatchObject({ name: 'Ada' });
    await service.until(store.flush());
    expect(service.source.get('changed')).toMatchObject({ name: 'Ada' });
    expect(service.source.get('same')).toEqual({ born: same });
    expect(await service.until(store.get('changed'))).toMatchObject({ name: 'Ada' });
  });

  test('is not undone by a client that read the source earlier', async () => {
    const service = new Service();
    const [own, other] = await service.stores(2);
    service.source.set('deleted', 'old').set('evicted', 'old');
    expect(await service.until(own.get('deleted'))).toBe('old');
    await service.until(own.delete('deleted'));
    await service.until(own.set('evicted', 'new'));
    await service.until(service.clients[0].delete('evicted'));
    for (const key of ['deleted', 'evicted']) {
      expect(await service.until(other.get(key))).toBe('old');
    }
    await service.until(own.flush());
    for (const store of [own, other]) {
      expect(await service.until(store.get('deleted'))).toBeUndefined();
      expect(await service.until(store.get('evicted'))).toBe('new');
    }
  });

  test.each([[[]], [['tag']]])(
    'reaches the cache in the same order as the source, tags %j',
    async (tags) => {
      const service = new Service();
      const [own, other] = await service.stores(2, { tags });
      for (let round = 0; round < 20; round++) {
        const key = `k${round}`;
        const writes = [own.set(key, 'first'), own.set(key, 'second'), own.delete(key)];
        if (round % 2 === 0) writes.push(own.set(key, 'last'));
        await service.until(Promise.all(writes));
        const found = await service.until(other.get(key));
        await service.until(own.flush());
        expect([found, await service.until(other.get(key))]).toEqual(
          round % 2 === 0 ? ['last', 'last'] : [undefined, undefined],
        );
      }
    },
  );

  test('removes the stale value if the cache update failed', async () => {
    const service = new Service();
    const [own, other] = [await service.store({}, 1), await service.store()];
    service.source.set('k', 'old');
    expect(await service.until(other.get('k'))).toBe('old');
    await service.world.pass(10);
    const busy = service.clients[0].get('k');
    const writing = own.set('k', 'new');
    writing.catch(() => {});
    // Before the node has replied to the first call.
    await new Promise(setImmediate);
    await service.until(busy);
    await expect(writing).rejects.toMatchObject({ code: 'ERR_CACHECTL_OVERLOADED' });
    await service.until(own.flush());
    expect(await service.until(other.get('k'))).toBe('new');
  });

  test('is rejected before it is queued if the codec cannot encode it', async () => {
    const service = new Service();
    const own = await service.store();
    await expect(service.until(own.set('k', 5n))).rejects.toThrow(/BigInt/);
    await expect(service.until(own.set('k', undefined))).rejects.toMatchObject({
      code: 'ERR_CACHECTL_VALUE',
    });
    await service.until(own.flush());
    expect([own.waiting, service.source.size]).toEqual([0, 0]);
  });

  test('with a journal is never given up, and resolves while the cache is down', async () => {
    const service = new Service();
    const own = await service.store({ behind: { journal: 'writes' } });
    service.isSourceUp = false;
    service.world.node.pause();
    await service.until(own.set('k', 'new'));
    await service.world.pass(120_000);
    expect(own.waiting).toBe(1);
    service.isSourceUp = true;
    await service.until(own.flush());
    expect(service.source.get('k')).toBe('new');
  });

  test('that the source always rejects is reported and kept, and blocks no others', async () => {
    const service = new Service();
    const save = (writes: ReadonlyArray<Write<unknown>>): void => {
      if (writes.some(([key]) => key === 'bad')) throw new Error('it breaks a rule of the source');
      for (const [key, value] of writes) service.source.set(key, value);
    };
    const own = await service.store({ save, behind: { journal: 'writes', every: 10 } });
    const keys = Array.from({ length: 50 }, (_, index) => `k${index}`);
    await service.until(Promise.all(['bad', ...keys].map((key) => own.set(key, 'new'))));
    await service.until(own.flush());
    expect([own.refused, own.waiting, service.source.size]).toEqual([['bad'], 1, 50]);
    expect(service.clients[0].stats()).toMatchObject({ writesRefused: 1, writesGivenUp: 0 });
    expect(await service.until(own.get('bad'))).toBe('new');
    await service.until(service.clients[0].close());

    const next = await service.store({ behind: { journal: 'writes' } });
    await service.until(next.ready());
    await service.until(next.flush());
    expect(service.source.get('bad')).toBe('new');
  });

  test('reaches the source even if timers fire early', async () => {
    const service = new Service();
    const { timers } = service.world.runtime;
    const after: typeof timers.after = (delayMs, callback) =>
      timers.after(delayMs < 100 ? delayMs / 2 : delayMs, callback);
    service.timers = { after, defer: (callback) => timers.defer(callback) };
    const own = await service.store({ behind: { every: 20 } });
    await service.until(own.set('k', 'new'));
    await service.world.pass(100);
    expect(service.source.get('k')).toBe('new');
  });

  test('leaves no stale value when another client writes the source concurrently', async () => {
    const service = new Service();
    const options = { tags: ['tag'], behind: { every: 1 } };
    const own = await service.store(options);
    const other = await service.store({ ...options, write: 'aside' });
    for (let round = 0; round < 40; round++) {
      const key = `k${round}`;
      const writing = own.set(key, 'old');
      await service.world.pass(round % 8);
      await service.until(Promise.all([writing, other.set(key, 'new')]));
      await service.until(own.flush());
      expect([round, await service.until(other.get(key))]).toEqual([
        round,
        service.source.get(key),
      ]);
    }
  });

  test('wins across processes if it is the latest, however slow the saves are', async () => {
    const service = new Service();
    const { source, world } = service;
    const draws = world.simulation.stream('test').sequence(0);
    const save = async (writes: ReadonlyArray<Write<unknown>>): Promise<void> => {
      await answerAfter(world, draws.below(30), () => {});
      if (draws.below(4) === 0) throw new Error('a deadlock');
      for (const [key, value] of writes) source.set(key, value);
      await answerAfter(world, draws.below(30), () => {});
    };
    const options = { save, behind: { every: 10, attemptsMax: 1_000 } };
    const stores = await service.stores(3, options);
    const last = new Map<string, unknown>();
    for (let round = 0; round < 200; round++) {
      const key = `k${Math.floor(round / 4)}`;
      const store = stores[draws.below(3)];
      const value = draws.below(4) === 0 ? undefined : round;
      await service.until(value === undefined ? store.delete(key) : store.set(key, value));
      last.set(key, value);
      if (draws.below(2) === 0) await world.pass(draws.below(20));
      if (draws.below(3) === 0) await service.until(stores[draws.below(3)].get(key));
    }
    await service.until(Promise.all(stores.map((store) => store.flush())));
    await world.pass(1_000);
    for (const [key, value] of last) {
      expect([key, source.get(key)]).toEqual([key, value]);
      for (const store of stores) expect(await service.until(store.get(key))).toBe(value);
    }
  });

  test('still wins if it is the latest and a failover has lost its note', async () => {
    const service = new Service();
    const { source, world } = service;
    const save = async (writes: ReadonlyArray<Write<unknown>>, takesMs: number): Promise<void> => {
      await answerAfter(world, takesMs, () => {});
      for (const [key, value] of writes) source.set(key, value);
    };
    const slow = await service.store({ save: (writes) => save(writes, 900) });
    const quick = await service.store({ save: (writes) => save(writes, 100) });
    const note = 'cachectl:written{k}';
    await service.until(slow.set('k', 'first'));
    const before = await service.until(service.clients[0].get(note));
    await service.until(quick.set('k', 'second'));
    await service.until(service.clients[0].set(note, before ?? '', { ttl: '10m' }));
    await service.until(Promise.all([slow.flush(), quick.flush()]));
    expect(source.get('k')).toBe('second');
    for (const store of [slow, quick]) {
      expect(await service.until(store.get('k'))).toBe('second');
    }
  });

  test('recovered from a killed process does not overwrite newer writes', async () => {
    const service = new Service();
    const behind = { journal: 'writes' };
    const killed = await service.store({ behind, save: () => new Promise(() => {}) });
    await service.until(Promise.all([killed.set('k', 'old'), killed.set('alone', 'kept')]));
    service.world.client.disk.kill();
    const other = await service.store();
    await service.until(other.set('k', 'new'));
    await service.until(other.flush());
    const next = await service.store({ behind });
    await service.until(next.ready());
    await service.until(next.flush());
    expect(Object.fromEntries(service.source)).toEqual({ k: 'new', alone: 'kept' });
    expect(await service.until(other.get('k'))).toBe('new');
  });

  test('wins across processes if it is the latest, despite cache outages', async () => {
    const service = new Service();
    const { source, world } = service;
    const draws = world.simulation.stream('away').sequence(0);
    const save = async (writes: ReadonlyArray<Write<unknown>>): Promise<void> => {
      await answerAfter(world, draws.below(30), () => {});
      for (const [key, value] of writes) source.set(key, value);
    };
    const options = { save, behind: { every: 10 } };
    const stores = await service.stores(3, options);
    const last = new Map<string, unknown>();
    for (let round = 0; round < 150; round++) {
      if (draws.below(6) === 0) {
        world.node.pause();
        world.runtime.timers.after(draws.below(1_500), () => world.node.resume());
      }
      const key = `k${Math.floor(round / 4)}`;
      const store = stores[draws.below(3)];
      // The write is queued even if the cache update fails.
      await service.until(store.set(key, round).catch(() => {}));
      last.set(key, round);
      if (draws.below(2) === 0) await world.pass(draws.below(20));
    }
    await world.pass(20_000);
    for (const [key, value] of last) {
      expect([key, source.get(key)]).toEqual([key, value]);
      for (const store of stores) expect(await service.until(store.get(key))).toBe(value);
    }
  });
});

const NOTE = 'cachectl:written{k}';
/** Saves only when it is flushed. */
const ON_FLUSH = { behind: { every: '1m' } } as const;

async function command(service: Service, ...args: string[]): Promise<void> {
  const caller = new Caller(service.world);
  await service.world.pass(5);
  const outcome = caller.call(args);
  await service.world.pass(5);
  expect(outcome.result).toBe(1);
}

/** Each script writes `old` and then `new`, and returns what is left. The mutant undoes its fix. */
const RACES = [
  {
    name: 'a stale value is deleted although the note cannot be written',
    mutant: () => vi.spyOn(CacheWrites.prototype, 'removeLater').mockReturnValue(),
    async script(service: Service): Promise<unknown> {
      const [own, other] = [await service.store(ON_FLUSH), await service.store()];
      await command(service, 'RPUSH', NOTE, 'the wrong type for a note');
      service.source.set('k', 'old');
      await service.until(own.set('k', 'new'));
      await command(service, 'DEL', 'k');
      expect(await service.until(other.get('k'))).toBe('old');
      await service.until(own.flush());
      await service.world.pass(500);
      return service.until(other.get('k'));
    },
  },
  {
    name: 'a late confirmation does not save an earlier write again',
    mutant: () => vi.spyOn(UntilDone.prototype, 'delete').mockReturnValue(),
    async script(service: Service): Promise<unknown> {
      const own = await service.store(ON_FLUSH);
      await command(service, 'RPUSH', NOTE, 'the wrong type for a note');
      await service.until(own.set('k', 'old'));
      await service.until(own.flush());
      // The confirmation fails, and is retried after 100, 300, 700 and 1,500 ms.
      await service.world.pass(900);
      await command(service, 'DEL', NOTE);
      await service.until(own.set('k', 'new'));
      await service.until(own.flush());
      // The note looks minutes old, as on a node whose clock is ahead.
      await command(service, 'PEXPIRE', NOTE, '60000');
      await service.world.pass(1000);
      await service.until(own.flush());
      return service.source.get('k');
    },
  },
  {
    name: 'a write that times out behind an earlier one is not replaced by its late note',
    mutant() {
      const { add } = NewestWrites.prototype;
      return vi.spyOn(NewestWrites.prototype, 'add').mockImplementation(function (
        this: NewestWrites,
        key,
        bytes,
        options,
      ) {
        return add.call(this, key, bytes, { ...options, onNote: () => {} });
      });
    },
    async script(service: Service): Promise<unknown> {
      const { simulation, client, node } = service.world;
      const own = await service.store(ON_FLUSH);
      // Another writer holds the note's lease, so the first write gets it just before its timeout.
      const load = () => new Promise<never>(() => {});
      service.clients[0].getOrSet({ key: NOTE, ttl: '1m', loadTimeout: 210, load }).catch(() => {});
      await service.world.pass(5);
      const link = simulation.network.link(node, client);
      link.extraUs = 75_000;
      const first = own.set('k', 'old');
      await service.world.pass(10);
      await expect(service.until(own.set('k', 'new'))).rejects.toThrow('an earlier write');
      await service.until(first);
      link.extraUs = 0;
      await service.until(own.flush());
      return service.source.get('k');
    },
  },
];

test.each(RACES)('$name', async (race) => {
  expect(await race.script(new Service())).toBe('new');
  const mutant = race.mutant();
  onTestFinished(() => mutant.mockRestore());
  expect(await race.script(new Service())).toBe('old');
});
