/** Caller errors are reported to the caller, and never crash the process. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startNode, type StartedNode } from '../../test/harness/cachectl.ts';
import { connect } from './connect.ts';
import { CacheClient, CachectlError } from './index.ts';
import { CacheNamespace } from './namespace.ts';

const CALM = { timeout: '10s', connectTimeout: '10s' } as const;

let node: StartedNode;
let seeds: string[];
let cache: CacheClient;
let near: CacheClient;
const unheard: unknown[] = [];
const onUnheard = (error: unknown): void => void unheard.push(error);
beforeAll(async () => {
  process.on('unhandledRejection', onUnheard);
  node = await startNode();
  seeds = [node.address];
  cache = await connect({ seeds, ...CALM });
  near = await connect({ seeds, ...CALM, near: { maxBytes: '1mb' } });
});
afterAll(async () => {
  await Promise.all([cache.close(), near.close()]);
  await node[Symbol.asyncDispose]();
  process.off('unhandledRejection', onUnheard);
});

/** The error that the caller's callbacks throw. */
const OWN = new Error("the caller's own");

const FAILING = [
  () => 1,
  () => {
    throw OWN;
  },
  () => Promise.reject(OWN),
];

const mistake = fc.constantFrom<unknown[]>(
  ...[undefined, null, true, 0, -1, 1.5, NaN, Infinity, 5n, Symbol('s'), '', 'text', '5 parsecs'],
  ...[{}, [], [null], { timeout: null }, Promise.resolve(1), new Map([['ttl', 5]]), new Date(0)],
  ...[Object.create(null), new Uint8Array(2), new ArrayBuffer(1), new AbortController()],
  ...FAILING,
);

/** The valid value, or one in which it or any of its parts is replaced by an invalid one. */
function nearly(right: unknown): fc.Arbitrary<unknown> {
  const same = { weight: 4, arbitrary: fc.constant(right) };
  const wrong = { weight: 1, arbitrary: mistake };
  if (typeof right === 'function') return fc.oneof(same, wrong, fc.constantFrom(...FAILING));
  if (typeof right !== 'object' || right === null) return fc.oneof(same, wrong);
  if (Array.isArray(right)) {
    return fc.oneof(wrong, { weight: 4, arbitrary: fc.tuple(...right.map(nearly)) });
  }
  if (Object.getPrototypeOf(right) !== Object.prototype) return fc.oneof(same, wrong);
  const parts = Object.entries(right).map(([name, part]) => [name, nearly(part)] as const);
  const record = fc.record(Object.fromEntries(parts), { requiredKeys: [] });
  return fc.oneof(wrong, { weight: 4, arbitrary: record });
}

const { signal } = new AbortController();
const call = { timeout: '10s', signal };
const codec = { encode: JSON.stringify, decode: (bytes: Uint8Array) => String(bytes) };
const schema = {
  '~standard': { version: 1, vendor: 'own', validate: (value: unknown) => ({ value }) },
};
/** Durations so short that most reads call the loader. */
const times = { ttl: 1, grace: 1, softTimeout: 5, negativeTtl: 5, loadTimeout: '1s' };
const fill = { ...times, jitter: 0, refreshAhead: 0, tags: ['t'], compressAbove: 10 };
const load = (): number => 1;
const loadMany = (): Map<string, number> => new Map([['k', 1]]);
const save = (): void => {};

const behind = { every: 1, attemptsMax: 1, queueMax: 5, batchMax: 5, onGivenUp: load };

/** Valid arguments, by method. */
const VERBS = {
  get: ['k', call],
  getMany: [['k', 'l'], call],
  set: ['k', 'v', { ...call, ttl: 5, onlyIf: 'absent' }],
  setMany: [[['k', 'v']], { ...call, ttl: 5 }],
  delete: ['k', { ...call, holdOff: 5, keepTrying: true }],
  deleteMany: [['k', 'l'], { ...call, holdOff: 5 }],
  incr: ['n', { ...call, by: 1 }],
  ttl: ['k', call],
  getOrSet: [{ ...fill, refresh: true, key: 'filled', load, codec, schema, signal }],
  read: [{ ...fill, refresh: true, key: 'filled', load, codec, schema, signal }],
  getOrSetMany: [{ ...fill, keys: ['k', 'l'], load: loadMany, codec, schema, signal }],
  put: [{ ...fill, key: 'put', value: 1, codec, schema }],
  wrap: [load, { ...fill, key: load, codec, schema }],
  lookup: ['k', { grace: 5 }],
  invalidateTags: [['t']],
  namespace: ['name', fill],
  store: [{ ...fill, name: 's', load, loadMany, save, codec, schema, write: 'behind', behind }],
};
const CLIENT = {
  ...VERBS,
  on: ['lost', load],
};
const NAMESPACE = { ...VERBS, clear: [] };
const STORE = {
  get: ['k', { signal }],
  getMany: [['k'], { signal }],
  set: ['k', 1],
  delete: ['k'],
};
/** These methods are synchronous, so they throw instead of rejecting. */
const THROWING = new Set(['wrap', 'namespace', 'store', 'on']);

function isPublished(error: unknown): boolean {
  return error === OWN || error instanceof CachectlError;
}

/** Calls a method without type checks, as JavaScript callers do. */
function callOf(target: object, name: string, args: readonly unknown[]): unknown {
  const method: unknown = Reflect.get(target, name);
  if (typeof method !== 'function') throw new Error(`there is no ${name}`);
  return Reflect.apply(method, target, args);
}

/** @returns the method's result, or undefined if it reported a caller error */
async function outcomeOf(target: object, name: string, args: readonly unknown[]): Promise<unknown> {
  let answer: unknown;
  try {
    answer = callOf(target, name, args);
  } catch (error) {
    if (THROWING.has(name) && isPublished(error)) return undefined;
    throw new Error(`${name} has thrown`, { cause: error });
  }
  try {
    return await answer;
  } catch (error) {
    if (isPublished(error)) return undefined;
    throw new Error(`${name} has rejected with an undocumented error`, { cause: error });
  }
}

function methodsOf({ prototype }: { readonly prototype: object }): string[] {
  const isMethod = (name: string): boolean =>
    typeof Object.getOwnPropertyDescriptor(prototype, name)?.value === 'function';
  return Object.getOwnPropertyNames(prototype).filter(
    (name) => isMethod(name) && !['constructor', 'close', 'stats', 'status'].includes(name),
  );
}

describe('an invalid argument anywhere in any call is reported to the caller', () => {
  test('for every method', () => {
    expect(Object.keys(CLIENT).toSorted()).toEqual(methodsOf(CacheClient).toSorted());
    expect(Object.keys(NAMESPACE).toSorted()).toEqual(methodsOf(CacheNamespace).toSorted());
  });

  const targets = [
    ['a client', CLIENT, () => cache],
    ['a client with a near cache', CLIENT, () => near],
    ['a namespace', NAMESPACE, () => cache.namespace('within')],
    ['a store', STORE, () => cache.store({ load, loadMany, save })],
  ] as const;
  test.each(targets)('by %s', async (_, verbs, targetOf) => {
    const target = targetOf();
    for (const [name, right] of Object.entries(verbs)) {
      const runs = fc.asyncProperty(nearly(right), nearly(['k', 1]), async (args, more) => {
        const answer = await outcomeOf(target, name, Array.isArray(args) ? args : []);
        const others = Array.isArray(more) ? more : [];
        if (typeof answer === 'function') await outcomeOf({ answer }, 'answer', others);
        if (name === 'store' && answer !== undefined)
          await outcomeOf(Object(answer), 'set', others);
      });
      await fc.assert(runs, { numRuns: 200 });
    }
    await new Promise(setImmediate);
    expect(unheard).toEqual([]);
  });

  test('by connect', async () => {
    const limits = { callsPerNodeMax: 5, near: { maxBytes: '1mb', ttl: 5 }, hotLag: 5 };
    const right = { seeds, ...CALM, ...limits, onReadError: 'throw', hedge: true, zone: 'z' };
    const runs = fc.asyncProperty(nearly([right]), async (args) => {
      const client = await outcomeOf({ connect }, 'connect', Array.isArray(args) ? args : []);
      if (client instanceof CacheClient) await client.close();
    });
    await fc.assert(runs, { numRuns: 200 });
  });
});

describe('errors name the invalid value and what was expected', () => {
  const own = { key: 'own', load };
  const source = { load, save };
  const cached = (): object => cache;
  const within = (): object => cache.namespace('within');
  const through = (): object => cache.store({ ...source, write: 'through' });
  const encode = (): never => Promise.reject(OWN) as never;
  const late = (): object =>
    cache.store({ ...source, write: 'through', codec: { encode, decode: Number } });
  const wrapped = (): object => ({ call: cache.wrap(load, { key: 'wrapped' }) });

  test.each<[message: string, target: () => object, name: string, args: () => unknown[]]>([
    ['argument of get is null, which is not an object with', cached, 'get', () => ['k', null]],
    ["get has no option 'ttl'; it has timeout, signal", cached, 'get', () => ['k', { ttl: 5 }]],
    ["delete has no option 'ttl'", cached, 'delete', () => ['k', { ttl: '5s' }]],
    ['the argument of getMany is []', cached, 'getMany', () => [[], []]],
    ['signal is 0, which is not an AbortSignal', cached, 'set', () => ['k', 'v', { signal: 0 }]],
    ['ttl is null', cached, 'setMany', () => [[], { ttl: null }]],
    ['value is a promise, which is not text', cached, 'set', () => ['k', Promise.reject(OWN)]],
    ['load is undefined, which is not a function', cached, 'wrap', () => []],
    ['value is undefined', cached, 'put', () => [{ key: 'k' }]],
    [
      'batch loader is 1, which is not a Map',
      cached,
      'getOrSetMany',
      () => [{ keys: ['k'], load }],
    ],
    [
      'batch loader is 1, which is not a Map',
      within,
      'getOrSetMany',
      () => [{ keys: ['k'], load }],
    ],
    ['the argument of wrap is undefined', cached, 'wrap', () => [load]],
    ['the arguments cannot be serialized as JSON', wrapped, 'call', () => [5n]],
    ['codec is 5, which is not an object with', cached, 'getOrSet', () => [{ ...own, codec: 5 }]],
    ['schema is {}, which is not a Standard', cached, 'getOrSet', () => [{ ...own, schema: {} }]],
    ['the argument of store is undefined', cached, 'store', () => []],
    ['onGivenUp is 5', cached, 'store', () => [{ ...source, behind: { onGivenUp: 5 } }]],
    ['the value cannot be encoded: ', through, 'set', () => ['k', 5n]],
    ["the codec's output is a promise", late, 'set', () => ['k', 1]],
    ['key is undefined', within, 'wrap', () => [load, {}]],
    ['entries is null', within, 'setMany', () => [null]],
    ['the argument of store is undefined', within, 'store', () => []],
    ['name is 5, which is not text', within, 'store', () => [{ ...source, name: 5 }]],
    ["ttl is 'soon'", within, 'namespace', () => ['n', { ttl: 'soon' }]],
  ])('%s', async (message, target, name, args) => {
    const answer = (async () => callOf(target(), name, args()))();
    await expect(answer).rejects.toMatchObject({
      code: 'ERR_CACHECTL_VALUE',
      message: expect.stringContaining(message),
    });
  });
});

test("a listener's error is published on the trouble channel", async () => {
  const notified: unknown[] = [];
  const onTrouble = (message: unknown): void => void notified.push(message);
  subscribe('cachectl:trouble', onTrouble);
  const fail = (): Promise<never> => Promise.reject(OWN);
  const store = cache.store<number>({
    load,
    save: fail,
    write: 'behind',
    behind: { every: 1, attemptsMax: 1, onGivenUp: fail },
  });
  await store.set('given up', 1);
  await store.flush();
  const trouble = { key: 'given up', during: 'listener', error: OWN };
  await expect.poll(() => notified).toContainEqual(trouble);

  await using server = await startNode();
  await using client = await connect({ seeds: [server.address], ...CALM });
  client.on('lost', fail);
  await server[Symbol.asyncDispose]();
  const lost = { key: server.address, during: 'listener', error: OWN };
  await expect.poll(() => notified).toContainEqual(lost);
  unsubscribe('cachectl:trouble', onTrouble);
  expect(unheard).toEqual([]);
});
