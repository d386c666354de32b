import { expect, test } from 'vitest';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';
import { asRevision, AUDIT_EVENTS_MAX } from '../../model/index.ts';
import { Change } from '../change/index.ts';

test('routine events displace no change, and a reader is told how many it has missed @all', () => {
  const world = new AdminWorld();
  world.call('tenant.create', { name: 'shop' });
  const { newest: seen } = world.call('event.list', {});
  for (let written = 0; written < AUDIT_EVENTS_MAX + 1500; written += 500) {
    const change = new Change(world.leader.state, 0);
    for (let at = 0; at < 500; at++)
      change.event({ operation: 'move.done', subject: '', message: '' });
    expect(world.commit(change.transaction()).kind).toBe('committed');
    world.run(100);
  }
  world.run(1000);
  expect(world.call('event.list', { operation: 'tenant' }).events).toHaveLength(1);
  expect(world.call('event.list', {}).missed).toBeUndefined();
  const first = world.call('event.list', { after: seen, limit: 10_000 });
  const before = first.events.at(-1)?.number;
  const second = world.call('event.list', { after: seen, limit: 10_000, before });
  expect([first.missed, second.events.length, second.missed]).toEqual([undefined, 500, 1000]);
});

test('an update is recorded with the fields that changed, and their old values', () => {
  const world = new AdminWorld();
  world.call('tenant.create', { name: 'shop', maxMemoryBytes: 2 ** 26, maxQps: 5 });
  world.call('tenant.update', {
    name: 'shop',
    maxMemoryBytes: 2 ** 27,
    maxQps: null,
    ack: 'primary',
  });
  const [{ words }] = world.call('event.list', { limit: 1 }).events;
  expect(words).toBe('max-memory: 64mb → 128mb, max-qps: 5 → none');

  // A guard on a record that was deleted meanwhile fails too.
  const input = { tenant: 'shop', rules: { 'max-ttl': { value: '1d', mode: 'warn' as const } } };
  const { revision } = world.call('guardrail.set', { ...input, ifRevision: asRevision(0) });
  world.call('guardrail.set', { tenant: 'shop', rules: { 'max-ttl': null } });
  expect(world.codeOf('guardrail.set', { ...input, ifRevision: revision })).toBe(
    'ERR_CACHECTL_CONFLICT',
  );
});
