/** Commands under the budget for working memory. */
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { compressedDumps } from '../../../test/harness/dumps.ts';
import { runs } from '../../../test/harness/effort.ts';
import type { Request, SimClient } from '../../../test/harness/simulated/client.ts';
import { TenantWorld } from '../../../test/harness/simulated/tenants.ts';
import { SCRIPT_STEPS_A_MS } from '../../sim/kernel/script-time.ts';
import { Workspace } from './working-memory.ts';

const KB = 1024;
const MB = 1024 * KB;
const range = <Item>(length: number, itemOf: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => itemOf(at));

class World extends TenantWorld {
  readonly memory = this.cacheNode.workingMemory;
  readonly shopClient = this.client('shop');

  /** Waits for the reply to each client's request. */
  replies(clients: readonly SimClient[], request: Request): string[] {
    for (const client of clients) client.send(request);
    for (let ms = 0; ms < 5000 && clients.some((it) => it.replies.length === 0); ms++) this.run(1);
    return clients.map((client) => client.replies.splice(0).join());
  }

  reply(...request: Request): string {
    this.shopClient.replies.length = this.shopClient.received.length = this.memory.bytesPeak = 0;
    return this.replies([this.shopClient], request)[0];
  }

  claim(bytes: number): Workspace {
    const [session] = this.cacheNode.sessions.values();
    return this.memory.take(session, bytes);
  }

  /** Reserves all but this much of the budget. */
  leave(bytes: number): Workspace {
    const space = new Workspace(this.memory);
    space.reserve(this.memory.bytesMax - bytes);
    return space;
  }
}

describe('RESTORE', () => {
  const dumps = Object.entries(compressedDumps(12, 256 * KB));

  test.each(dumps)('of a compressed %s fails unexpanded if it cannot fit', (_type, dump) => {
    const world = new World();
    world.setShop({ maxMemoryBytes: 2 * MB });
    world.setShare({ tenant: 'shop', memoryBytes: 2 * MB });
    world.reply('MSET', '{a}key', 'old', '{a}other', 'old');
    expect(world.reply('RESTORE', '{a}key', '0', dump, 'REPLACE')).toMatch(/^OOM command not/);
    expect(world.memory.bytesPeak).toBe(0);
    expect(world.reply('MGET', '{a}key', '{a}other')).toBe('old,old');
  });

  test.each(dumps)('of a compressed %s obeys max-value-size', (type, dump) => {
    const world = new World();
    const longest = type === 'string' ? 12 * 256 * KB : 256 * KB;
    world.setGuardrails({ 'max-value-size': `${longest - 1}` });
    expect(world.reply('RESTORE', 'key', '0', dump)).toContain(`a value of ${longest} bytes`);
    expect(world.reply('EXISTS', 'key')).toBe('0');
    world.setGuardrails({ 'max-value-size': `${longest}` });
    expect(world.reply('RESTORE', 'key', '0', dump)).toBe('OK');
    // A string is decompressed whole.
    expect(world.memory.bytesPeak).toBeLessThanOrEqual(Math.max(2 * MB, longest));
    expect(Number(world.reply('MEMORY', 'USAGE', 'key'))).toBeGreaterThan(3 * MB);
    expect(world.reply('RESTORE', 'key', '1', dump, 'ABSTTL', 'REPLACE')).toBe('OK');
    expect(world.reply('EXISTS', 'key')).toBe('0');
  });

  test('is refused if one element exceeds the working memory', () => {
    const world = new World();
    world.leave(MB);
    for (const dump of Object.values(compressedDumps(1, 2 * MB))) {
      expect(world.reply('RESTORE', 'key', '0', dump)).toContain('working memory');
    }
    expect(world.reply('DBSIZE')).toBe('0');
  });
});

describe('on 3,000 members', () => {
  const world = new World();
  const names = range(3000, (at) => `${(at * 7919) % 3001}`);
  // Few distinct weights and positions, so that ties matter.
  const weightOf = (name: string): number => Number(name) % 37;
  world.reply('RPUSH', 'list', ...names);
  world.reply('GEOADD', 'geo', ...names.flatMap((it) => [`${weightOf(it) / 100}`, '1', it]));
  const offset = fc.oneof(fc.nat(20), fc.nat(3100));

  test('SORT with LIMIT returns that slice of the full order', () => {
    const orders = {
      '': names.toSorted((one, other) => Number(one) - Number(other)),
      ALPHA: names.toSorted(),
      'BY nosort': names,
    };
    const order = fc.constantFrom(...Object.entries(orders));
    fc.assert(
      fc.property(order, fc.boolean(), offset, offset, ([how, all], isDown, from, count) => {
        const options = `LIMIT ${from} ${count} ${isDown ? 'DESC' : 'ASC'} ${how}`.trim();
        const expected = (isDown ? all.toReversed() : all).slice(from, from + count);
        expect(world.reply('SORT', 'list', ...options.split(' '))).toBe(expected.join());
      }),
      { numRuns: runs(100) },
    );
  });

  test('GEOSEARCH with COUNT returns a prefix of the full order', () => {
    const search = 'GEOSEARCH geo FROMLONLAT 0.2 1 BYRADIUS 500 km'.split(' ');
    for (const order of ['ASC', 'DESC']) {
      const all = world.reply('GEOSEARCH', ...search.slice(1), order).split(',');
      expect(all.toSorted()).toEqual(names.toSorted());
      for (const count of [1, 10, 300, 999, 1000, 3001]) {
        const reply = world.reply('GEOSEARCH', ...search.slice(1), order, 'COUNT', `${count}`);
        expect(reply).toBe(all.slice(0, count).join());
      }
    }
  });

  test('operations on many sets agree with a model', () => {
    const sets = [1, 2, 3, 5, 7, 11, 13].map((step) => names.filter((it) => +it % step === 0));
    const keys = sets.map((_, at) => `{a}${at}`);
    for (const [at, set] of sets.entries()) world.reply('SADD', keys[at], ...set);
    const sorted = (...request: Request): string[] =>
      world
        .reply(...request)
        .split(',')
        .toSorted();
    const others = new Set(sets.slice(1).flat());
    const rest = names.filter((it) => !others.has(it)).toSorted();
    expect(sorted('SUNION', ...keys.slice(1), keys[2])).toEqual([...others].toSorted());
    expect(sorted('SDIFF', ...keys)).toEqual(rest);
    expect(sorted('ZDIFF', '7', ...keys)).toEqual(rest);
    const counts = names.map((it) => [it, sets.filter((set) => set.includes(it)).length] as const);
    const union = counts.toSorted(([a, one], [b, other]) => one - other || (a < b ? -1 : 1));
    expect(world.reply('ZUNION', '7', ...keys, 'WITHSCORES')).toBe(union.join());
  });
});

describe('on a list of 3 MB', () => {
  const world = new World();
  const elements = range(300, (at) => `${at}`.padEnd(10 * KB, '.'));
  world.reply('RPUSH', '{a}list', ...elements);
  const store: Request = ['SORT', '{a}list', 'ALPHA', 'STORE', '{a}to'];

  test('past the budget, SORT is refused and changes nothing, but a LIMIT works', () => {
    world.reply('SET', '{a}to', 'old');
    const space = world.leave(2 * MB);
    expect(world.reply(...store)).toMatch(/^OOM the command needs \d+ bytes of working memory/);
    expect(world.reply('GET', '{a}to')).toBe('old');
    const first = world.reply('SORT', '{a}list', 'ALPHA', 'LIMIT', '0', '2');
    expect(first).toBe(elements.toSorted().slice(0, 2).join());
    space.end();
    expect(world.reply(...store)).toBe('300');
    expect(world.memory.bytesUsed).toBe(0);
  });

  test('a transaction or script has working memory although others hold the whole budget', () => {
    const space = world.leave(0);
    const call = "redis.call('SET', KEYS[1], 1) return redis.call(unpack(ARGV))";
    expect(world.reply('EVAL', call, '1', '{a}first', ...store)).toBe('300');
    for (const request of [['MULTI'], ['SET', '{a}first', '1'], store]) world.reply(...request);
    expect(world.reply('EXEC')).toBe('OK,300');
    space.end();
    expect([world.memory.bytesUsed, world.memory.bytesOfParts]).toEqual([0, 0]);
  });

  test('past both budgets, a transaction is refused whole, or reported if it has written', () => {
    const space = world.leave(0);
    // Stands for the commands of other transactions.
    world.memory.bytesUsed += 1000 * MB;
    for (const request of [['MULTI'], store, ['SET', '{a}last', '1']]) world.reply(...request);
    expect(world.reply('EXEC')).toMatch(/^EXECABORT .*OOM/);
    expect(world.reply('EXISTS', '{a}last')).toBe('0');
    const reported = vi.spyOn(world.cacheNode.atomic.interruptions, 'add');
    for (const request of [['MULTI'], ['SET', '{a}first', '2'], store]) world.reply(...request);
    expect(world.reply('EXEC')).toMatch(/^OK,OOM/);
    expect(reported).toHaveBeenCalledExactlyOnceWith('shop', 'memory', expect.anything());
    reported.mockRestore();
    world.memory.bytesUsed -= 1000 * MB;
    space.end();
  });

  test('MOVE and COPY between databases need no working memory', () => {
    const space = world.leave(0);
    expect(world.reply('COPY', '{a}list', '{a}copy', 'DB', '2')).toBe('1');
    expect(world.reply('COPY', '{a}list', '{a}moved')).toBe('1');
    expect(world.reply('MOVE', '{a}moved', '1')).toBe('1');
    space.end();
    for (const [database, key] of [
      ['1', '{a}moved'],
      ['2', '{a}copy'],
    ]) {
      world.reply('SELECT', database);
      expect(world.reply('LRANGE', key, '0', '-1')).toBe(elements.join());
      world.reply('DEL', key);
    }
    world.reply('SELECT', '0');
  });

  test('commands wait for reserved memory, and small ones overtake them', () => {
    const holder = world.claim(world.memory.bytesMax);
    const clients = range(6, () => world.client('shop'));
    for (const [at, client] of clients.entries()) {
      client.replies.length = 0;
      client.send(['SORT', '{a}list', 'ALPHA', 'STORE', `{a}to${at}`]);
    }
    world.run(5);
    expect(world.reply('SORT_RO', '{a}list', 'ALPHA', 'LIMIT', '0', '1')).toBe(elements[0]);
    expect(clients.flatMap((it) => it.replies)).toEqual([]);
    clients.shift()?.use((connection) => connection.reset());
    world.run(5);
    holder.end();
    world.run(1000);
    expect(clients.map((it) => it.replies.join())).toEqual(range(5, () => '300'));
    expect(world.memory.bytesUsed).toBe(0);
  });
});

describe('with working memory for one SORT at a time', () => {
  const sort: Request = ['SORT_RO', '{a}list', 'ALPHA', 'LIMIT', '299', '1'];
  const begin = () => {
    const world = new World();
    const { turn, runtime } = world.cacheNode;
    const other = world.client();
    const elements = range(300, (at) => `${at}`.padEnd(10 * KB, '.'));
    world.replies([other, world.shopClient], ['RPUSH', '{a}list', ...elements]);
    world.claim(world.memory.bytesMax - 4 * MB);
    // Slices otherwise take no virtual time.
    const schedule = turn.schedule.bind(turn);
    turn.schedule = (tenant, task) => void runtime.timers.after(1, () => schedule(tenant, task));
    const send = (client: SimClient, ...requests: Request[]): SimClient => {
      client.replies.length = 0;
      client.send(...requests);
      return client;
    };
    const awaitReply = ({ replies }: SimClient): void => {
      for (let ms = 0; ms < 5000 && replies.length === 0; ms++) world.run(1);
      expect(replies).toEqual([elements.toSorted()[299]]);
    };
    return { world, other, send, awaitReply };
  };

  test("its holder does not queue behind its tenant's other reads", () => {
    const { world, other, send, awaitReply } = begin();
    world.reply('SET', '{a}text', 'x'.repeat(4000));
    const readers = range(12, () => world.client('shop'));
    for (const client of readers) send(client, ['LCS', '{a}text', '{a}text', 'LEN']);
    world.run(3);
    send(world.shopClient, sort);
    world.run(2);
    awaitReply(send(other, sort));
    expect(readers.filter(({ replies }) => replies.length > 0).length).toBeLessThanOrEqual(4);
  });

  test("a SORT gets its turn between its tenant's scripts and another tenant's SORTs @all", () => {
    const { world, other, send, awaitReply } = begin();
    const script = ['EVAL_RO', `for _ = 1, ${23 * SCRIPT_STEPS_A_MS} do end`, '1', '{a}'];
    const [sorters, runners] = [[other, world.client()], range(2, () => world.client('shop'))];
    for (const client of sorters) send(client, ...range(60, () => sort));
    for (const client of runners) send(client, ...range(15, () => script));
    world.run(5);
    awaitReply(send(world.shopClient, sort));
    for (const { replies } of runners) expect(replies.length).toBeLessThan(10);
  });

  test("a tenant's waiting commands do not all go before another tenant's", () => {
    const { world, other, send, awaitReply } = begin();
    const clients = range(6, () => world.client('shop'));
    const rest = world.claim(4 * MB);
    for (const client of [...clients, other]) {
      send(client, sort);
      world.run(5);
    }
    rest.end();
    awaitReply(other);
    expect(clients.flatMap(({ replies }) => replies)).toHaveLength(1);
  });

  test.each([
    ['SORT {a}list ALPHA STORE {a}to', 'sort'],
    ['SUNIONSTORE {a}to {a}0 {a}1 {a}2 {a}3 {a}4', 'sunionstore'],
    ['ZUNIONSTORE {a}to 5 {a}0 {a}1 {a}2 {a}3 {a}4', 'zunionstore'],
  ])('%s is reported once if it waits', (request, name) => {
    const { world, other, send } = begin();
    const monitor = world.client();
    for (const set of range(5, (at) => at))
      world.replies([other], ['SADD', `{a}${set}`, ...range(10_000, (at) => `${set} ${at}`)]);
    const rest = world.claim(4 * MB);
    expect(monitor.ask(['MONITOR'])).toBe('+OK\r\n');
    send(other, request.split(' '));
    world.run(20);
    expect(other.replies).toEqual([]);
    rest.end();
    for (let ms = 0; ms < 5000 && other.replies.length === 0; ms++) world.run(1);
    expect(monitor.replies.filter((it) => it.includes(name.toUpperCase()))).toHaveLength(1);
    expect(other.ask(['INFO', 'commandstats'])).toContain(`cmdstat_${name}:calls=1,`);
  });

  test('a read that waits is executed once, and a disconnect withdraws it', () => {
    const { world, other, send, awaitReply } = begin();
    const [leaver, monitor] = [world.client('shop'), world.client()];
    const rest = world.claim(4 * MB);
    send(leaver, sort);
    world.run(5);
    expect(monitor.ask(['MONITOR'])).toBe('+OK\r\n');
    send(other, sort);
    leaver.use((connection) => connection.reset());
    world.run(20);
    expect(other.replies).toEqual([]);
    rest.end();
    awaitReply(other);
    expect(monitor.replies.filter((it) => it.includes('SORT_RO'))).toHaveLength(1);
    expect([world.memory.claims.size, world.memory.bytesUsed]).toEqual([1, 0]);
  });
});

test.each([
  ['SORT', 'list'],
  ['SORT', '{list}', 'STORE', '{list}sorted'],
])('%s %s inherits the priority of a tenant that waits for its memory', (...request) => {
  const world = new World();
  world.reply('RPUSH', request[1], ...range(60_000, (at) => `${(at * 7919) % 60_013}`));
  const { turn, sessions } = world.cacheNode;
  world.client();
  const normal = [...sessions.values()].at(-1) ?? expect.unreachable();
  const schedule = turn.schedule.bind(turn);
  const weights: Array<number | undefined> = [];
  let waiting: Workspace | undefined;
  turn.schedule = (tenant, task, weight) => {
    if (world.memory.claims.size > 0) {
      weights.push(weight);
      waiting ??= world.memory.take(normal, world.memory.bytesMax);
    }
    schedule(tenant, task, weight);
  };
  expect(world.reply(...request)).toMatch(/^(0,1,2,|60000$)/);
  expect(weights.slice(0, 2)).toEqual([0, normal.namespace?.tenant.weight]);
});
