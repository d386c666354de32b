import { expect, test } from 'vitest';
import {
  asEpoch,
  asRevision,
  IDLE_TENANTS_REPORTED,
  nodeIdOfName,
  type HeartbeatCall,
} from '../../model/index.ts';
import { ReportedTenants } from './reported-tenants.ts';

const MANY = 4 * IDLE_TENANTS_REPORTED;

function heartbeat(tenants: readonly string[], bootId = 'one'): HeartbeatCall {
  const nothing = { items: 0, opsPerSecond: 0, demandPerSecond: 0, connections: 0 };
  const rest = { bandwidthPerSecond: 0, hits: 0, misses: 0, evicted: 0 };
  return {
    id: nodeIdOfName('a'),
    bootId,
    mapEpoch: asEpoch(0),
    tenantsRevision: asRevision(0),
    configVersion: '',
    shards: [],
    usedBytes: 0,
    memoryBytes: 0,
    tenants: tenants.map((tenant) => ({ tenant, bytes: 7, ...nothing, ...rest })),
  };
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
