/** Commits node deaths. Deaths that are detected together share one commit. */
import {
  isProxy,
  LOST_PROXY,
  METADATA_KEYS,
  roleOf,
  type NodeId,
  type NodeRecord,
} from '../../../model/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { ClusterState, Fleet } from '../../fleet/index.ts';

/** Whether the node is leaving permanently and holds no more shards. */
function hasLeft(state: ClusterState, id: NodeId): boolean {
  return (
    state.isDeparting(id) && state.map.shards.every((shard) => roleOf(shard, id) === undefined)
  );
}

export class DeathLoop implements ControllerLoop {
  readonly name = 'deaths';

  step(fleet: Fleet, { wallMs }: LoopTime): LoopStep {
    const { state, members } = fleet;
    const dead = [...members.values()].filter(
      ({ life, record }) => life === 'found-dead' || (life === 'dead' && hasLeft(state, record.id)),
    );
    if (dead.length === 0) return NO_STEP;
    const change = new Change(state, wallMs);
    for (const { record, heardAgoMs, hasLeft: hasShutDown } of dead) {
      invariant(!fleet.mayHoldLease(record.id), 'a node that may hold a lease is declared dead');
      const key = METADATA_KEYS.node(record.id);
      const subject = `node ${record.name}`;
      if (isProxy(record)) {
        // A proxy has no data to return with, and may be replaced permanently.
        change.dependsOn(key);
        change.delete(key);
        const isRemoved = state.revocations.some(
          ({ host, atMs }) => host === record.host && atMs >= record.registeredAtMs,
        );
        const unannounced = isRemoved ? 'a proxy whose certificate was revoked' : LOST_PROXY;
        const message = hasShutDown ? 'a proxy that has stopped' : unannounced;
        change.event({ operation: 'node.remove', subject, message });
        continue;
      }
      if (hasLeft(state, record.id)) {
        const departure = METADATA_KEYS.departure(record.id);
        for (const one of [key, departure, METADATA_KEYS.epoch]) change.dependsOn(one);
        change.delete(key);
        change.delete(departure);
        change.delete(METADATA_KEYS.failback(record.id));
        change.event({ operation: 'node.remove', subject, message: 'it left permanently' });
        continue;
      }
      const down: NodeRecord = { ...record, state: 'down', downSinceMs: wallMs };
      const message =
        heardAgoMs === undefined
          ? 'this leader received no heartbeat from it'
          : `last heartbeat ${heardAgoMs} ms ago`;
      change.dependsOn(key);
      change.put(key, down);
      change.event({ operation: 'node.down', subject, message });
    }
    return { commit: change };
  }
}
