import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KeyHash } from '../../engine/index.ts';
import { FillLeases } from './fill-leases.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { TenantWorld } from '../../../test/harness/simulated/tenants.ts';

/** Many keys collide. */
const HASH = { of: (bytes: Uint8Array) => bytes[0] % 2 };
const termsOf = (tenant: number) => ({ tenant, epoch: 0, untilMs: 100 });

const KEYS = ['1:a', '1:b', '2:a'];

const steps = fc.array(
  fc.record({
    kind: fc.constantFrom(
      ...(['get', 'get', 'get', 'set', 'set', 'change', 'negate'] as const),
      ...(['flush', 'sweep', 'failover', 'pass'] as const),
    ),
    key: fc.constantFrom(...KEYS),
    token: fc.nat(10),
    ms: fc.nat(80),
  }),
  { maxLength: 60 },
);

describe('fill leases', () => {
  test('accept only the latest token, and only if nothing has invalidated it', () => {
    fc.assert(
      fc.property(steps, (list) => {
        const reported: string[] = [];
        const leases = new FillLeases(HASH, (client, name) => reported.push(`${client} ${name}`));
        /** The key of each token, and whether the token has been invalidated. */
        const tokens: Array<{ key: string; untilMs: number; isOver: boolean }> = [];
        const waiting = new Set<string>();
        let [nowMs, epoch] = [0, 1];
        const end = (isMeant: (name: string) => boolean): void => {
          for (const token of tokens) if (isMeant(token.key)) token.isOver = true;
        };
        for (const step of list) {
          if (step.kind === 'pass') nowMs += step.ms;
          else if (step.kind === 'sweep') leases.sweep(nowMs);
          else if (step.kind === 'failover') {
            epoch++;
            end(() => true);
          } else if (step.kind === 'flush') {
            leases.endAll('1:');
            end((name) => name.startsWith('1:'));
          } else if (step.kind === 'change') {
            leases.end(step.key);
            end((name) => name === step.key);
          } else if (step.kind === 'negate') {
            leases.negate(step.key, { tenant: 0, epoch, untilMs: nowMs + 50 });
            end((name) => name === step.key);
            expect(leases.stateOf(step.key, epoch, nowMs)?.isNegative).toBe(true);
          } else if (step.kind === 'get') {
            const state = leases.stateOf(step.key, epoch, nowMs);
            const isOut = tokens.some(
              ({ key: of, untilMs, isOver }) => of === step.key && !isOver && untilMs > nowMs,
            );
            expect(state !== undefined && !state.isNegative).toBe(isOut);
            if (state === undefined) {
              leases.grant(step.key, `${tokens.length}`, { tenant: 0, epoch, untilMs: nowMs + 50 });
              tokens.push({ key: step.key, untilMs: nowMs + 50, isOver: false });
            } else {
              leases.wait(step.key, 7);
              waiting.add(step.key);
            }
          } else {
            const token = tokens[step.token];
            const mayStore = token?.key === step.key && !token.isOver && token.untilMs > nowMs;
            const isHeld = leases.isHeldBy(step.key, `${step.token}`, epoch, nowMs);
            expect(isHeld).toBe(mayStore);
          }
        }
        // Every waiter is notified once the key's state is removed.
        for (const name of KEYS) leases.end(name);
        expect(new Set(reported)).toEqual(new Set([...waiting].map((name) => `7 ${name}`)));
        expect(leases.isUsed).toBe(false);
      }),
    );
  });

  test('are evicted oldest first when over their limits', () => {
    const limits = { keys: 3, bytes: 1280 };
    const reported: string[] = [];
    const leases = new FillLeases(HASH, (_client, name) => reported.push(name), limits);
    for (const name of ['a', 'b', 'c', 'd']) leases.grant(name, 't', termsOf(0));
    expect([leases.keys, leases.isHeldBy('a', 't', 0, 0), leases.isHeldBy('d', 't', 0, 0)]).toEqual(
      [3, false, true],
    );
    leases.wait('c', 1);
    leases.grant('x'.repeat(800), 't', termsOf(0));
    expect(leases.keys).toBe(2);
    expect(reported).toEqual(['c']);
  });

  test('of a tenant below its share survive any use by the others', () => {
    const use = fc.record({
      kind: fc.constantFrom('grant', 'negate', 'wait', 'release', 'end'),
      tenant: fc.constantFrom(1, 2),
      key: fc.nat(12),
      client: fc.integer({ min: 1, max: 4 }),
      size: fc.nat(5000),
    });
    const property = fc.property(fc.array(use, { maxLength: 80, size: 'max' }), (uses) => {
      const notified: number[] = [];
      const limits = { keys: 6, bytes: 4096 };
      const leases = new FillLeases(HASH, (client) => notified.push(client), limits);
      const notes = new Map<string, string>();
      leases.grant('own', 't', termsOf(0));
      for (const { kind, tenant, key, client, size } of uses) {
        const name = `${tenant}:${key}`.padEnd(key * 31, '\xff');
        const note = Array.from({ length: size }, (_, at) =>
          String.fromCharCode((at + key) % 251),
        ).join('');
        if (kind === 'grant' || kind === 'negate') notes.set(name, kind === 'grant' ? '' : note);
        if (kind === 'grant') leases.grant(name, 't', termsOf(tenant), client);
        else if (kind === 'negate') leases.negate(name, termsOf(tenant), note);
        else if (kind === 'wait') leases.wait(name, client);
        else if (kind === 'release') leases.release(client);
        else leases.end(name);
        const kept = [...notes].filter(([each]) => leases.stateOf(each, 0, 0) !== undefined);
        for (const [each, text] of kept) assert.equal(leases.stateOf(each, 0, 0)?.note, text);
        assert.equal(leases.keys, kept.length + 1);
        assert(leases.keys <= limits.keys && kept.flat().join('').length <= limits.bytes);
      }
      leases.wait('own', 9);
      expect(leases.isHeldBy('own', 't', 0, 0)).toBe(true);
      leases.endAll('');
      expect(notified).toContain(9);
      // All memory is free again.
      leases.grant('x'.repeat(3800), 't', termsOf(0));
      expect(leases.keys).toBe(1);
    });
    fc.assert(property);
  });

  test('keep the newest 65,536 tokens, also after all have ended @all', () => {
    const leases = new FillLeases(new KeyHash(1, 2), () => {});
    const keyOf = (at: number): string => `1:${at}`.padEnd(256, 'x');
    for (const count of [70_000, 3000]) {
      for (let at = 0; at < count; at++) leases.grant(keyOf(at), `${at}`, termsOf(0), 1);
      for (let at = 0; at < count; at++)
        assert.equal(leases.isHeldBy(keyOf(at), `${at}`, 0, 0), at >= count - 65_536);
      leases.endAll('1:');
      expect([leases.keys, leases.abandon(1, 0)]).toEqual([0, false]);
    }
  });

  test("are not evicted by another tenant's long keys", () => {
    const world = new TenantWorld();
    const [own, other] = [world.client('shop'), world.client()];
    const token = /\$16\r\n(\w+)/.exec(own.ask(['LEASE.GET', 'k']))?.[1] ?? '';
    for (let key = 0; key < 600; key++) other.send(['LEASE.GET', `${key}`.padEnd(60_000, 'x')]);
    world.until(() => other.replies.filter((reply) => reply.startsWith('miss-won')).length === 600);
    expect(world.cacheNode.fills.leases.keys).toBeLessThan(600);
    expect(own.ask(['LEASE.SET', 'k', token, 'value'])).toBe(':1\r\n');
  });

  test('can be taken over soon after a disconnect, and stay valid until then', () => {
    const world = new NodeWorld();
    const ask = world.mainClient.asker(2);
    const tokenOf = (key: string, isClosing: boolean): string => {
      const client = world.connect('node', ['LEASE.GET', key]);
      const reply = client.take(5);
      if (isClosing) client.use((connection) => connection.destroy());
      return /\$16\r\n(\w+)/.exec(reply)?.[1] ?? '';
    };
    const [taken, unwanted] = [tokenOf('taken', true), tokenOf('unwanted', true)];
    tokenOf('live', false);
    expect(ask('LEASE.GET', 'taken', 'WAIT', '5000')).toBe('');
    expect(world.mainClient.take(600)).toContain('miss-won');
    expect(ask('LEASE.SET', 'taken', taken, 'old')).toBe(':0\r\n');
    expect(ask('LEASE.SET', 'unwanted', unwanted, 'value')).toBe(':1\r\n');
    expect(ask('LEASE.GET', 'live')).toContain('miss-wait');
  });

  test("are invalidated when the shard's epoch changes, even on the same node", () => {
    const world = new NodeWorld();
    const ask = world.mainClient.asker(2);
    const token = /\$16\r\n(\w+)/.exec(ask('LEASE.GET', 'k'))?.[1] ?? '';
    expect(ask('LEASE.GET', 'k')).toContain('miss-wait');
    world.lead(3);
    world.run(600);
    expect(ask('LEASE.SET', 'k', token, 'old')).toBe(':0\r\n');
    expect(ask('LEASE.GET', 'k')).toContain('miss-won');
  });
});

test.each([2, 3])(
  'a client whose WAIT has timed out gets a notice only in RESP3: %d',
  (version) => {
    const world = new NodeWorld();
    const [holder, waiter] = [world.connect('node'), world.connect('node')];
    holder.ask(['LEASE.GET', 'key']);
    waiter.ask(['HELLO', `${version}`]);
    expect(waiter.ask(['LEASE.GET', 'key', 'WAIT', '5'])).toContain('miss-wait');
    holder.ask(['SET', 'key', 'value']);
    expect(waiter.take()).toBe(version === 2 ? '' : '>2\r\n$5\r\nlease\r\n$3\r\nkey\r\n');
  },
);
