import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { FillLeases } from './fill-leases.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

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
        const leases = new FillLeases<string>((client, name) => reported.push(`${client} ${name}`));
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
            leases.negate(step.key, epoch, nowMs + 50);
            end((name) => name === step.key);
            expect(leases.stateOf(step.key, epoch, nowMs)?.isNegative).toBe(true);
          } else if (step.kind === 'get') {
            const state = leases.stateOf(step.key, epoch, nowMs);
            const isOut = tokens.some(
              ({ key: of, untilMs, isOver }) => of === step.key && !isOver && untilMs > nowMs,
            );
            expect(state !== undefined && !state.isNegative).toBe(isOut);
            if (state === undefined) {
              leases.grant(step.key, `${tokens.length}`, epoch, nowMs + 50);
              tokens.push({ key: step.key, untilMs: nowMs + 50, isOver: false });
            } else {
              leases.wait(step.key, 'client');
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
        expect(new Set(reported)).toEqual(new Set([...waiting].map((name) => `client ${name}`)));
        expect(leases.isUsed).toBe(false);
      }),
    );
  });

  test('are evicted oldest first when over their limits', () => {
    const limits = { keysMax: 3, bytesMax: 100, waitersMax: 1 };
    const reported: string[] = [];
    const leases = new FillLeases<string>((_client, name) => reported.push(name), limits);
    for (const name of ['a', 'b', 'c', 'd']) leases.grant(name, 't', 0, 100);
    expect([leases.keys, leases.isHeldBy('a', 't', 0, 0), leases.isHeldBy('d', 't', 0, 0)]).toEqual(
      [3, false, true],
    );
    leases.wait('c', 'one');
    leases.wait('c', 'two');
    leases.grant('x'.repeat(99), 't', 0, 100);
    expect(leases.keys).toBe(2);
    expect(reported).toEqual(['c']);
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
