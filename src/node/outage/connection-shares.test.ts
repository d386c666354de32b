import { expect, test } from 'vitest';
import { nodeIdOfName } from '../../model/index.ts';
import { ConnectionShares } from './connection-shares.ts';
import type { StandInCall } from './protocol.ts';

const callOf = (name: string) =>
  ({
    id: nodeIdOfName(name),
    isProxy: false,
    demands: [{ tenant: 'shop', held: 5, wanted: 0, share: 50 }],
  }) as StandInCall;

test('a member that joins between two allocations is not given a share of 0', () => {
  const shares = new ConnectionShares(() => 100);
  shares.take(callOf('n1'), 0);
  expect(shares.take(callOf('n1'), 1000)).toHaveLength(1);
  expect(shares.take(callOf('n2'), 1010)).toEqual([]);
  expect(shares.take(callOf('n2'), 1260)[0].connections).toBeGreaterThanOrEqual(5);
});
