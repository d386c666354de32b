import { expect, test } from 'vitest';
import { IDLE_TENANTS_REPORTED, nodeIdOfName, type HeartbeatCall } from '../../model/index.ts';
import { ReportedTenants } from './reported-tenants.ts';
import { heartbeatFrom, tenantUsage } from './test-support.ts';

const MANY = 4 * IDLE_TENANTS_REPORTED;

function heartbeat(tenants: readonly string[], bootId = 'one'): HeartbeatCall {
  const usages = tenants.map((tenant) => tenantUsage({ tenant, bytes: 7 }));
  return heartbeatFrom(nodeIdOfName('a'), { bootId, tenants: usages });
}

const namesOf = ({ tenants }: HeartbeatCall): string[] => tenants.map(({ tenant }) => tenant);

test('a heartbeat is completed with the tenants from earlier ones of the same boot', () => {
  const reported = new ReportedTenants();
  reported.complete(heartbeat(['a', 'b']), MANY);
  expect(namesOf(reported.complete(heartbeat(['c']), MANY))).toEqual(['a', 'b', 'c']);
  expect(namesOf(reported.complete(heartbeat(['d'], 'two'), MANY))).toEqual(['d']);
});

test('a tenant that is missing for several full rotations is dropped', () => {
  const reported = new ReportedTenants();
  reported.complete(heartbeat(['gone', 'stays']), MANY);
  let last = heartbeat([]);
  for (let beat = 0; beat < 40; beat++) last = reported.complete(heartbeat(['stays']), MANY);
  expect(namesOf(last)).toEqual(['stays']);
});

test('with few tenants, each heartbeat is taken as the complete list', () => {
  const reported = new ReportedTenants();
  reported.complete(heartbeat(['a']), 2);
  expect(namesOf(reported.complete(heartbeat(['b']), 2))).toEqual(['b']);
});
