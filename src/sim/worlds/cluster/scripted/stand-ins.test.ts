/** Proxies that start, and connection pools that move, while there is no meta leader. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';

const QUOTA = 40;

class Run extends ScriptedCluster {
  secretOf(operation: string, input: object): string {
    const outcome = this.call(operation, input);
    assert(outcome?.ok === true, outcome?.ok === false ? outcome.error.message : '');
    this.run(500);
    return z.object({ secret: z.string() }).parse(outcome.body).secret;
  }

  stopMetaPeers(): void {
    for (const name of META_PEERS) this.process(name).losePower('drop');
    this.run(3000);
  }

  startMetaPeers(): void {
    for (const name of META_PEERS) this.process(name).start();
    this.until(() => this.hasLeader);
  }

  restartProxy(): void {
    this.process('x1').kill();
    this.process('x1').start();
    this.run(1500);
  }

  ask(...requests: string[][]): string[] {
    const { replies, send } = this.connect('x1');
    send(...requests, ['QUIT']);
    this.until(() => replies.includes('closed'));
    return replies.slice(0, requests.length).map((reply) => reply.split(' ')[0]);
  }

  /** Returns the clients that authenticated successfully. */
  logIn(host: string, secret: string, count: number): SimClient[] {
    const clients = Array.from({ length: count }, () => this.connect(host));
    for (const client of clients) client.send(['AUTH', 'shop', secret]);
    this.until(() => clients.every(({ replies }) => replies.length > 0));
    return clients.filter(({ replies }) => replies[0] === 'OK');
  }
}

describe('a proxy that restarts without a meta leader', () => {
  test('enforces the same access rules as the nodes, and registers with a new leader', () => {
    const run = new Run({ isSecure: true });
    const revoked = run.secretOf('tenant.create', { name: 'shop' });
    const rules = { 'max-value-size': { value: '1kb', mode: 'enforce' } };
    // The proxy misses these changes.
    run.process('x1').kill();
    const secret = run.secretOf('tenant.rotate-secret', { name: 'shop', overlapMs: 0 });
    expect(run.call('guardrail.set', { tenant: 'shop', rules })).toMatchObject({ ok: true });
    const reader = run.secretOf('user.create', { tenant: 'shop', name: 'bob', rules: '+get ~*' });
    run.stopMetaPeers();
    run.restartProxy();
    const check = (): void => {
      expect(run.ask(['AUTH', 'shop', revoked])).toEqual(['WRONGPASS']);
      expect(
        run.ask(
          ...[
            ['AUTH', 'shop', secret],
            ['SET', 'k', 'v'],
            ['SET', 'k', 'v'.repeat(2000)],
          ],
          ...[
            ['AUTH', 'shop:bob', reader],
            ['GET', 'k'],
            ['DEL', 'k'],
          ],
        ),
      ).toEqual(['OK', 'OK', 'GUARD', 'OK', 'v', 'NOPERM']);
    };
    check();
    run.startMetaPeers();
    const proxy = run.nodes.get('x1')?.cluster ?? assert.fail();
    run.until(() => {
      assert(proxy.isOpenNow(), 'it serves all the time');
      return proxy.hasLeader();
    });
    check();
  });

  test('applies revocations, then stops serving, if only the nodes reach a new leader', () => {
    const run = new Run();
    const secret = run.secretOf('tenant.create', { name: 'shop' });
    run.stopMetaPeers();
    run.restartProxy();
    run.cutOff('x1', META_PEERS);
    run.startMetaPeers();
    run.run(1000);
    expect(run.ask(['AUTH', 'shop', secret])).toEqual(['OK']);
    run.secretOf('tenant.rotate-secret', { name: 'shop', overlapMs: 0 });
    run.run(500);
    expect(run.ask(['AUTH', 'shop', secret])).toEqual(['WRONGPASS']);
    run.run(20_000);
    expect(run.nodes.get('x1')?.cluster?.isOpenNow()).toBe(false);
  });

  test.for<[string, (run: Run) => void]>([
    [
      'has another token',
      (run) => {
        run.tokens.set('x1', 'wrong');
        run.stopMetaPeers();
      },
    ],
    ['is the only one without a leader', (run) => void run.cutOff('x1', META_PEERS)],
  ])('receives no tenant data if it %s', ([, prepare]) => {
    const run = new Run();
    prepare(run);
    run.restartProxy();
    run.run(3000);
    expect(run.nodes.get('x1')?.cluster?.hasTenants).toBe(false);
  });
});

test('a proxy that is cut off from the leader stops accepting a revoked secret', () => {
  const run = new Run();
  const revoked = run.secretOf('tenant.create', { name: 'shop' });
  const heal = run.cutOff('x1', META_PEERS);
  const secret = run.secretOf('tenant.rotate-secret', { name: 'shop', overlapMs: 0 });
  const logIn = () => [revoked, secret].flatMap((each) => run.ask(['AUTH', 'shop', each]));
  run.run(2000);
  expect(logIn()).toEqual(['WRONGPASS', 'OK']);
  heal();
  run.until(() => run.nodes.get('x1')?.cluster?.hasLeader() === true);
  expect(logIn()).toEqual(['WRONGPASS', 'OK']);
});

test('without a meta leader a pool can move, and the connection quota still holds', () => {
  const run = new Run();
  const secret = run.secretOf('tenant.create', { name: 'shop', maxConnections: QUOTA });
  const direct = ['n1', 'n2', 'n3'].flatMap((node) => run.logIn(node, secret, 12));
  expect(direct).toHaveLength(36);
  run.run(2000);
  run.stopMetaPeers();
  for (const client of direct.slice(6)) client.send(['QUIT']);
  run.run(100);
  const moved = run.logIn('x1', secret, 20);
  expect(moved).toHaveLength(20);
  const more = ['x1', 'n1', 'n2', 'n3'].flatMap((host) => run.logIn(host, secret, 20));
  expect(6 + moved.length + more.length).toBeLessThanOrEqual(QUOTA);
  // Each node is granted as many as the fullest has, and which of these it got is a matter of timing.
  for (const client of more) client.send(['QUIT']);
  run.restartProxy();
  // Refused logins count as demand for a while.
  run.run(5000);
  expect(run.logIn('x1', secret, 15)).toHaveLength(15);
});
