/**
 * Stores a node's memory limit when it changes at runtime. How much a node may use for its primary
 * shards depends on how much memory other nodes have for the replicas.
 */
import { METADATA_KEYS, type NodeRecord } from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';

export class CapacityLoop implements ControllerLoop {
  readonly name = 'capacities';

  step({ state, members }: Fleet, { wallMs }: LoopTime): LoopStep {
    const change = new Change(state, wallMs);
    for (const { record, heartbeat } of members.values()) {
      const { id, name } = record;
      const memoryBytes = heartbeat?.memoryBytes ?? record.memoryBytes;
      if (memoryBytes === record.memoryBytes) continue;
      const resized: NodeRecord = { ...record, memoryBytes };
      change.dependsOn(METADATA_KEYS.node(id));
      change.put(METADATA_KEYS.node(id), resized);
      const message = `to ${memoryBytes} bytes of memory`;
      change.event({ operation: 'node.resize', subject: `node ${name}`, message });
    }
    return change.isEmpty ? NO_STEP : { commit: change };
  }
}
