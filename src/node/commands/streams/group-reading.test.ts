import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Tenant } from '../../../model/index.ts';
import { runs } from '../../../../test/harness/effort.ts';
import type { Request } from '../../../../test/harness/simulated/client.ts';
import { TenantWorld } from '../../../../test/harness/simulated/tenants.ts';

const ENTRIES = 2600;
const IDS = Array.from({ length: ENTRIES }, (_, at) => `${at + 1}-1`);

function setUp(shop: Partial<Tenant> = {}) {
  const world = new TenantWorld({ tickUs: 500 });
  world.setShop(shop);
  const client = world.client('shop');
  const reply = (...requests: Request[]): string => {
    client.replies.length = 0;
    client.send(...requests);
    world.until(() => client.replies.length === requests.length);
    return client.replies[requests.length - 1];
  };
  const idsOf = (request: string): string[] =>
    reply(request.split(' '))
      .split(',')
      .filter((word) => /^\d+-1$/.test(word));
  reply(...IDS.map((id) => ['XADD', '{a}all', id, 'field', 'value']));
  reply(['XGROUP', 'CREATE', '{a}all', 'group', '0']);
  return { reply, idsOf };
}

test('XREADGROUP returns as many new and pending entries as were asked for', () => {
  const { reply, idsOf } = setUp();
  const count = fc.oneof(fc.constantFrom(0, 511, 512, 513, 1001, 1024), fc.nat(3000));
  const property = fc.property(count, count, fc.nat(1500), (fresh, again, after) => {
    reply(['COPY', '{a}all', '{a}k', 'REPLACE']);
    const given = IDS.slice(0, fresh || ENTRIES);
    expect(idsOf(`XREADGROUP GROUP group c COUNT ${fresh} STREAMS {a}k >`)).toEqual(given);
    const history = given.slice(after, after + (again || ENTRIES));
    expect(idsOf(`XREADGROUP GROUP group c COUNT ${again} STREAMS {a}k ${after}-1`)).toEqual(
      history,
    );
    expect(idsOf('XPENDING {a}k group - + 9999 c')).toEqual(given);
    expect(idsOf('XREADGROUP GROUP group c STREAMS {a}k {a}k > >')).toEqual(
      IDS.slice(given.length),
    );
  });
  fc.assert(property, { numRuns: runs(30) });
});

test('XREADGROUP returns a batch if the pending entries of all would not fit into memory', () => {
  const { reply, idsOf } = setUp({ maxMemoryBytes: 1024 ** 2, policy: 'noeviction' });
  expect(reply(['SET', 'ballast', 'x'.repeat(820_000)])).toBe('OK');
  expect(idsOf('XREADGROUP GROUP group c STREAMS {a}all >')).toEqual(IDS.slice(0, 1000));
});

test.each([2, 12, 2000])(
  'a stream that is named %i times is left out once it has no entries',
  (times) => {
    const { reply } = setUp();
    const repeated = (word: string): string[] => Array.from({ length: times }, () => word);
    const read = ['XREADGROUP', 'GROUP', 'group', 'c', 'COUNT', '2', 'STREAMS'];
    const request = [...read, ...repeated('{a}k'), '{a}k', ...repeated('>'), '0'];
    reply(
      ['XGROUP', 'CREATE', '{a}k', 'group', '0', 'MKSTREAM'],
      ['XADD', '{a}k', '1-1', 'f', 'v'],
    );
    expect(reply(request)).toBe('{a}k,1-1,f,v,{a}k,1-1,f,v');
    reply(...IDS.slice(1, 4).map((id) => ['XADD', '{a}k', id, 'f', 'v']));
    expect(reply(['MULTI'], ['PING'], request, ['PING'], ['EXEC'])).toBe(
      'PONG,{a}k,2-1,f,v,3-1,f,v,{a}k,4-1,f,v,{a}k,1-1,f,v,2-1,f,v,PONG',
    );
  },
);
