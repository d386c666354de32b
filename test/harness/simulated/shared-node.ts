/** A node of 24 MB that tenants and namespaces share, and large writes to it. */
import { expect } from 'vitest';
import type { Tenant } from '../../../src/model/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../../../src/node/cluster/test-support.ts';
import type { Request, SimClient } from './client.ts';
import { TenantWorld } from './tenants.ts';

export const MB = 1024 ** 2;
export const VALUE = 'v'.repeat(16_000);
export const KEYS_A_MB = 64;
export const KEY = '{a}large';
const LATER = ['EX', '9999'];

export const range = <Item>(length: number, itemOf: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => itemOf(at));
export const namesOf = (count: number): string[] => range(count, (at) => `{a}part${at}`);
const pairsOf = (count: number): string[] => namesOf(count).flatMap((name) => [name, VALUE]);
const loopOf = (count: number, call: string): Request => {
  return ['EVAL', `for i = 0, ${count - 1} do redis.call(${call}) end`, '1', KEY, VALUE];
};

/** Each adds this many values. The last request counts them. */
export const WRITES: Record<string, (count: number) => Request[]> = {
  HSET: (count) => [
    ['HSET', KEY, ...pairsOf(count)],
    ['HLEN', KEY],
  ],
  RPUSH: (count) => [
    ['RPUSH', KEY, ...range(count, () => VALUE)],
    ['LLEN', KEY],
  ],
  MSET: (count) => [['MSET', ...pairsOf(count)], ['DBSIZE']],
  'a transaction': (count) => [
    ['MULTI'],
    ...namesOf(count).map((name) => ['SET', name, VALUE]),
    ['EXEC'],
    ['DBSIZE'],
  ],
  'a script of keys': (count) => [loopOf(count, "'SET', KEYS[1] .. i, ARGV[1]"), ['DBSIZE']],
  'a script of fields': (count) => [loopOf(count, "'HSET', KEYS[1], i, ARGV[1]"), ['HLEN', KEY]],
};

export const WAYS: Record<string, (request: Request) => Request[]> = {
  alone: (request) => [request],
  'in a transaction': (request) => [['MULTI'], request, ['EXEC']],
  'in a script': (request) => [['EVAL', 'return redis.call(unpack(ARGV))', '1', KEY, ...request]],
};

export const COMMANDS: Record<string, (count: number) => Request> = {
  SET: (count) => ['SET', KEY, VALUE.repeat(count)],
  SETRANGE: (count) => ['SETRANGE', KEY, `${count * VALUE.length}`, 'x'],
  HSET: (count) => WRITES['HSET'](count)[0],
  RPUSH: (count) => WRITES['RPUSH'](count)[0],
  MSET: (count) => WRITES['MSET'](count)[0],
};

export class World extends TenantWorld {
  /** @param spaces the number of namespaces of `shop`: `default`, `n1` and so on */
  constructor(
    shop: Partial<Tenant>,
    spaces: number,
    neighbors = 0,
    neighbor: Partial<Tenant> = {},
  ) {
    super({ tickUs: 20 });
    const others = range(neighbors, (at) => tenantOf(`t${at}`, 100 + at, neighbor));
    const tenants = [tenantOf('default', 0), tenantOf('shop', 1, shop), ...others];
    const namespaces = [
      ...tenants.map(({ name, number }) => namespaceOf(name, 'default', number)),
      ...range(spaces - 1, (at) => namespaceOf('shop', `n${at + 1}`, at + 2)),
    ];
    this.leader.push('tenants', tenantsPush(100, tenants, namespaces));
    this.run(5);
    this.cacheNode.settings.memoryBytes = 24 * MB;
    this.cacheNode.settingsChanged();
  }

  /** Returns the distinct replies. */
  fill(client: SimClient, mb: number, from = 0): string[] {
    const sets = range(mb * KEYS_A_MB, (at) => ['SET', `{a}${from + at}`, VALUE, ...LATER]);
    return [...new Set(this.replies(client, sets))];
  }

  replies(client: SimClient, requests: readonly Request[]): string[] {
    client.replies.length = client.received.length = 0;
    client.send(...requests);
    this.until(() => client.replies.length === requests.length, 20_000);
    return client.replies.splice(0);
  }

  expectKept(client: SimClient, write: (count: number) => Request[], mb: number): void {
    const requests = write(mb * KEYS_A_MB);
    expect(this.replies(client, requests.slice(0, -1)).join()).not.toContain('OOM');
    this.run(300);
    expect(this.replies(client, requests.slice(-1))).toEqual([`${mb * KEYS_A_MB}`]);
  }
}
