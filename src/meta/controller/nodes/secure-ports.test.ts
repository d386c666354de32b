import { expect, test } from 'vitest';
import { LEASE_TIMES, nodeIdOfName } from '../../../model/index.ts';
import { Leases } from '../../fleet/index.ts';
import { CONTROLLER_RULES } from '../../rules.ts';
import { SecurePorts } from './secure-ports.ts';
import { heartbeatFrom } from '../../fleet/test-support.ts';

test('a new leader waits for a late node before it sends the list of TLS ports', () => {
  const [early, late] = ['a', 'b'].map(nodeIdOfName).map((id) => ({ id, secure: { id, port: 1 } }));
  const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
  const ports = new SecurePorts(0);
  const pushed: unknown[] = [];
  const session = { push: (_topic: string, body: unknown) => pushed.push(body) > 0 };
  const feeds = [{ details: early, session }];
  const arrive = (details: typeof early, nowUs: number): void => {
    leases.heard(heartbeatFrom(details.id, { bootId: 'one' }), nowUs);
    ports.take(details);
  };
  for (const { id } of [early, late]) leases.inherited(id, 'one', id);
  arrive(early, 0);
  for (let nowUs = 0; nowUs <= 8_000_000; nowUs += 50_000) {
    if (nowUs === 5_000_000) arrive(late, nowUs);
    ports.notify(feeds, leases, nowUs);
  }
  expect(pushed).toEqual([{ nodes: [early.secure, late.secure] }]);
});

test('a member without a TLS port is listed once it has reported', () => {
  const id = nodeIdOfName('a');
  const ports = new SecurePorts(0);
  const pushed: unknown[] = [];
  const session = { push: (_topic: string, body: unknown) => pushed.push(body) > 0 };
  const details = { id, certificateEndsMs: 1 };
  ports.take(details);
  ports.notify([{ details, session }], { isAnyUnheard: () => false }, 2_000_000);
  expect(pushed).toEqual([{ nodes: [{ id }] }]);
});
