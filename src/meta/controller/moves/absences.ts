/**
 * Removes dead nodes from replica sets after a delay, so that a node that returns sooner can resume
 * without a full sync. Skips shards without a live primary: a returning copy may be the last one.
 */
import { GONE_AFTER_MS, type NodeId, type ShardChange } from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';

export class AbsenceLoop implements ControllerLoop {
  readonly name = 'absences';

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state } = fleet;
    const gone = new Set<NodeId>();
    let wakeAtUs: number | undefined;
    for (const { record, awaitedUntilUs } of fleet.members.values()) {
      if (awaitedUntilUs === undefined) continue;
      if (nowUs >= awaitedUntilUs) gone.add(record.id);
      else wakeAtUs = Math.min(wakeAtUs ?? Infinity, awaitedUntilUs);
    }
    if (gone.size === 0) return wakeAtUs === undefined ? NO_STEP : { wakeAtUs };
    // A shard with an open move is cleaned up by that move.
    const moving = new Set(fleet.openMoves.map(({ shard }) => shard));
    const changes = state.map.shards.flatMap((shard): ShardChange[] => {
      const isLeft = (node: NodeId): boolean => !gone.has(node);
      const replicas = shard.replicas.filter(isLeft);
      const learners = shard.learners.filter(isLeft);
      const isSame =
        replicas.length === shard.replicas.length && learners.length === shard.learners.length;
      const isServed = shard.primary !== null && fleet.isLive(shard.primary);
      if (isSame || !isServed || moving.has(shard.id)) return [];
      return [{ id: shard.id, replicas, learners }];
    });
    if (changes.length === 0) return { wakeAtUs };
    const change = new Change(state, wallMs);
    change.shards(state.map, changes);
    const names = [...gone].map((id) => fleet.nameOf(id)).join(', ');
    change.event({
      operation: 'shard.drop-replicas',
      subject: `${changes.length} shards`,
      message: `dead for ${GONE_AFTER_MS / 1000} s: ${names}`,
    });
    return { commit: change, wakeAtUs };
  }
}
