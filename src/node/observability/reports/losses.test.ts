import { expect, test } from 'vitest';
import { Engine } from '../../../engine/index.ts';
import { Losses } from './losses.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../../cluster/test-support.ts';
import { Tenants } from '../../tenants/tenants.ts';

const PERIOD_US = 5_000_000;

test('losses are reported by cause until a leader acknowledges them', () => {
  const random = { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) };
  const engine = new Engine({ memoryBytes: 2 * 1024 ** 2, random });
  const tenants = new Tenants(engine, engine.addDomain(0, 'lru'));
  const small = tenantOf('small', 1, { policy: 'lru', maxMemoryBytes: 100_000 });
  const large = tenantOf('large', 2, { policy: 'lru' });
  const spaces = [namespaceOf('small', 'default', 1), namespaceOf('large', 'default', 2)];
  tenants.apply(tenantsPush(2, [small, large], spaces), 0);
  const messages = new Map([[2, 3]]);
  const losses = new Losses(
    () => tenants.all(),
    (tenant) => messages.get(tenant) ?? 0,
  );
  const fill = (number: number, count: number): void => {
    const domain = tenants.numbered(number);
    if (domain === undefined) throw new Error('the namespace was pushed');
    for (let at = 0; at < count; at++) {
      const key = Buffer.from(`key:${at}`);
      engine.set(domain, key, 0, key.length, Buffer.alloc(900), 0, 900, 0);
    }
  };
  fill(1, 200);
  fill(2, 4000);
  const first = losses.due(0);
  const [ofSmall, ofLarge] = first?.losses ?? [];
  expect(ofSmall).toMatchObject({ tenant: 'small', crowdedOut: 0, messages: 0 });
  expect(ofSmall.overShare).toBeGreaterThan(80);
  expect(ofLarge).toMatchObject({ tenant: 'large', overShare: 0, messages: 3 });
  expect(ofLarge.crowdedOut).toBeGreaterThan(1500);
  expect(losses.due(1)).toBeUndefined();
  // The first report was not acknowledged.
  const again = losses.due(PERIOD_US);
  expect(again?.losses).toEqual(first?.losses);
  again?.taken();
  expect(losses.due(2 * PERIOD_US)).toBeUndefined();
});
