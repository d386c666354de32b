import { expect, test } from 'vitest';
import { z } from 'zod';
import { readKnown } from './newer.ts';
import { tenantSchema } from './tenant.ts';

const shop = {
  name: 'shop',
  number: 3,
  policy: 'lru',
  replicas: 1,
  ack: 'primary',
  createdAtMs: 1,
  maxUnreplicated: { ms: 5 },
};
const list = z.strictObject({ tenants: z.array(tenantSchema) });

test('known fields are read unchanged', () => {
  expect(readKnown(tenantSchema, shop)).toEqual({ success: true, data: shop, passedOver: [] });
});

test('fields from a newer release are ignored at any depth, and reported', () => {
  const given = {
    tenants: [{ ...shop, colour: 'red', maxUnreplicated: { ms: 5, hops: 2 } }],
    page: 1,
  };
  const before = structuredClone(given);
  const read = readKnown(list, given);
  expect(read).toMatchObject({ success: true, data: { tenants: [shop] } });
  expect(read.success && read.passedOver.toSorted()).toEqual([
    'page is unknown',
    'shop: colour is unknown',
    'tenants.0.maxUnreplicated: hops is unknown',
  ]);
  expect(given).toEqual(before);
});

test('an unknown enum value falls back to one with guarantees at least as strong', () => {
  const read = readKnown(list, { tenants: [{ ...shop, policy: 'lirs', ack: 'all' }] });
  expect(read).toMatchObject({ data: { tenants: [{ policy: 'tinylfu', ack: 'quorum' }] } });
  expect(read.success && read.passedOver).toContain(
    "shop: policy 'lirs' is unknown; using tinylfu instead",
  );
});

test.each([
  ['a wrong type', { ...shop, number: 'three' }],
  ['a field that is missing', { ...shop, name: undefined }],
  ['a choice that is no text', { ...shop, policy: 7 }],
  ['a wrong field beside an unknown one', { ...shop, colour: 'red', number: -1 }],
  ['nothing', null],
])('%s is rejected', (_, given) => {
  expect(readKnown(tenantSchema, given).success).toBe(false);
});
