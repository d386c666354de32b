import { describe, expect, test } from 'vitest';
import type { GuardrailsCall } from '../../model/index.ts';
import { idOf, StubNode } from '../../../test/harness/simulated/stub-node.ts';
import type { OperationInput } from './schemas.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

type Rules = OperationInput<'guardrail.set'>['rules'];

function shopWorld(): AdminWorld {
  const world = new AdminWorld();
  world.call('tenant.create', { name: 'shop' });
  world.call('namespace.create', { tenant: 'shop', name: 'carts' });
  return world;
}

function problemOf(world: AdminWorld, rules: Rules, namespace?: string): string {
  const place = namespace === undefined ? {} : { namespace };
  const [outcome] = world.callAll([['guardrail.set', { tenant: 'shop', ...place, rules }]]);
  return outcome.ok ? '' : outcome.error.message;
}

describe('an invalid or ineffective rule is reported when it is set', () => {
  const mode = 'enforce';
  test.each([
    [{ 'max-value-siz': { value: '1mb', mode } }, "unknown guardrail 'max-value-siz'"],
    [{ 'max-value-size': { value: '0', mode } }, "max-value-size is '0'"],
    [{ 'max-pipeline': { value: 'many', mode } }, "max-pipeline is 'many'"],
    [{ 'max-key-size': { value: '1gb', mode } }, "max-key-size is '1gb'"],
    [{ 'ttl-jitter': { value: '100%', mode } }, 'at most 50%'],
    [{ 'denied-commands': { value: 'auth', mode } }, 'excluding auth'],
    [{ 'max-ttl': { value: '1h' } }, 'max-ttl has no mode yet'],
    [
      { 'max-ttl': { value: '1h', mode }, 'default-ttl': { value: '2h', mode } },
      'default-ttl (2h) is longer than max-ttl (1h)',
    ],
    [{ 'max-ttl': null }, "no guardrail 'max-ttl' of tenant shop"],
  ] satisfies Array<[Rules, string]>)('%o', (rules, message) => {
    const world = shopWorld();
    expect(problemOf(world, rules)).toContain(message);
    expect(world.call('guardrail.list', { tenant: 'shop' }).guardrails).toEqual([]);
  });

  test('if it conflicts with a rule of the tenant or a namespace', () => {
    const world = shopWorld();
    expect(problemOf(world, { 'max-ttl': { value: '1h', mode } })).toBe('');
    const long = { 'default-ttl': { value: '2h', mode } } as const;
    expect(problemOf(world, long, 'carts')).toContain('for namespace shop/carts');
    expect(problemOf(world, { 'max-ttl': { value: '3h', mode }, ...long }, 'carts')).toBe('');
    expect(problemOf(world, { 'default-ttl': { value: '30m', mode } })).toBe('');
  });

  test('if the nodes already have a lower limit', () => {
    const world = shopWorld();
    world.call('config.set', { name: 'limits', set: { 'max-value-size': '1mb' } });
    const rules = { 'max-value-size': { value: '2mb', mode } } as const;
    const { warnings } = world.call('guardrail.set', { tenant: 'shop', rules });
    expect(warnings.join('')).toContain(
      "nodes already reject more than 1mb, because of config 'limits'",
    );
  });
});

test('a rule keeps its value when its mode changes, and is deleted with its tenant', () => {
  const world = shopWorld();
  const rules: Rules = { 'max-value-size': { value: '1048576', mode: 'observe' } };
  world.call('guardrail.set', { tenant: 'shop', rules });
  const { guardrails } = world.call('guardrail.set', {
    tenant: 'shop',
    rules: { 'max-value-size': { mode: 'enforce' } },
  });
  expect(guardrails).toMatchObject([{ value: '1mb', mode: 'enforce', met: null }]);
  const { events } = world.call('event.list', { operation: 'guardrail' });
  expect(events.map(({ words: message }) => message)).toEqual([
    'max-value-size=1mb (enforce)',
    'max-value-size=1mb (observe)',
  ]);
  world.call('tenant.delete', { name: 'shop' });
  expect(world.call('guardrail.list', {}).guardrails).toEqual([]);
});

test('violations of a warn rule appear in the list, in an event and in the status', () => {
  const world = shopWorld();
  const node = new StubNode(world, 'n1');
  world.until('it registers', () => node.registered !== undefined);
  const rules: Rules = { 'max-value-size': { value: '1mb', mode: 'warn' } };
  world.call('guardrail.set', { tenant: 'shop', rules });
  const report = (count: number): void => {
    const example = { atMs: 1, client: '10.0.0.7:5123', command: 'set', key: 'img:1' };
    const rule = { tenant: 'shop', namespace: 'carts', rule: 'max-value-size' };
    const call: GuardrailsCall = {
      id: idOf('n1'),
      hits: [{ ...rule, mode: 'warn', count, example: { ...example, found: '2000000 bytes' } }],
    };
    let isTaken = false;
    const send = () =>
      node.client?.call('node.guardrails', call, 1000, ({ ok }) => {
        if (ok) isTaken = true;
        else send();
      });
    send();
    world.until('the leader has it', () => isTaken);
  };
  report(12);
  const metOf = () => world.call('guardrail.list', {}).guardrails[0].met;
  world.until('it is written down', () => metOf() !== null);
  expect(metOf()).toMatchObject({ count: 12, nodes: ['n1'], example: { client: '10.0.0.7:5123' } });
  const message =
    'max-value-size was violated by 12 requests to namespace carts, allowed; for example SET img:1 with 2000000 bytes from 10.0.0.7:5123';
  const { events } = world.call('event.list', { operation: 'guardrail.warn' });
  expect(events.map((event) => event.words)).toEqual([message]);
  expect(world.call('cluster.status', {}).warnings).toContain(`tenant shop: ${message}`);
  // Changing the mode resets the count.
  world.call('guardrail.set', { tenant: 'shop', rules: { 'max-value-size': { mode: 'observe' } } });
  expect(metOf()).toBeNull();
});
