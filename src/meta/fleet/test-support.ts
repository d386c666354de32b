/** A fleet of which a test says what is heard: nothing else than that all nodes live. */
import type { NodeId, ReportCall } from '../../model/index.ts';
import type { ClusterState } from './cluster-state.ts';
import { FleetWatch, type Heard } from './fleet.ts';

export function watchOf(
  state: ClusterState,
  heard: Partial<Heard> = {},
  answersTo: (id: number) => ReadonlyMap<NodeId, ReportCall> = () => new Map(),
): FleetWatch {
  const all: Heard = {
    isAlive: () => true,
    hasLeft: () => false,
    heartbeatOf: () => undefined,
    heardAgoMs: () => 0,
    ...heard,
  };
  return new FleetWatch(state, all, { to: answersTo });
}
