/**
 * Evidence that a namespace has lost no keys between two moments. Its dataset ID, the sum of those of
 * all nodes, changes with every restart, change of a primary and flush, and when the namespace is
 * created again. Evictions change it only once `evicted_keys` no longer shows them.
 */
import { digestOf, lastPrimaryChange } from '../../model/index.ts';
import type { Session } from '../connection/session.ts';
import type { NodeParts } from '../node-parts.ts';

/** 40 bits, so that the sum over all nodes is exact. */
const HEX_DIGITS = 10;

/** This node's part. 0 if it leads none of the namespace's shards, so a client need not ask it. */
export function datasetIdOf(node: NodeParts, session: Session): number {
  const { cluster, nodeId, startedAtWallMs, databases } = node;
  const map = cluster?.routing.mapOfSlot(session.domain.slot);
  if (map?.shards.every(({ primary }) => primary !== nodeId) === true) return 0;
  const facts = [
    ...[nodeId, startedAtWallMs, map && lastPrimaryChange(map)],
    ...[session.namespace?.record.createdAtMs, databases.lossesOf(session)],
  ];
  return Number.parseInt(digestOf(facts.join()).slice(0, HEX_DIGITS), 16);
}
