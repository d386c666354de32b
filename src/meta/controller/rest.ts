/**
 * Whether a cluster is at rest: no loop is waiting for a timeout, or for a figure in a heartbeat.
 *
 * Until then, the loops are stepped every `TICK_MS`. A loop that starts to wait for something else
 * must either return its deadline or be listed here. Otherwise it is up to a second late.
 */
import { METADATA_KEYS } from '../../model/index.ts';
import type { ClusterState, Fleet, Member } from '../fleet/index.ts';

export function isAtRest(fleet: Fleet): boolean {
  const { state, members, openMoves } = fleet;
  return (
    openMoves.length === 0 &&
    fleet.shuttingDown.size === 0 &&
    !isChanging(state) &&
    state.map.shards.every(({ primary }) => primary !== null && fleet.isLive(primary)) &&
    [...members.values()].every((member) => isSettled(fleet, member))
  );
}

function isChanging(state: ClusterState): boolean {
  const { settings, map, rollouts, tenantRollouts } = state;
  return (
    settings === undefined ||
    settings.previousLeaseMs !== undefined ||
    settings.targetReplicas !== undefined ||
    map.shards.length === 0 ||
    state.isRestoring ||
    state.isResuming ||
    [...rollouts.values(), ...tenantRollouts.values()].some(
      ({ phase }) => phase !== 'done' && phase !== 'rolled-back',
    )
  );
}

function isSettled(fleet: Fleet, { record: { id }, life, heartbeat }: Member): boolean {
  const { state } = fleet;
  if (life !== 'live') return fleet.isGone(id) && fleet.isStopped(id) && !state.stops.has(id);
  return (
    heartbeat !== undefined &&
    !fleet.isJustBack(id) &&
    state.revisionOf(METADATA_KEYS.failback(id)) === 0 &&
    heartbeat.shards.every(
      ({ isCaughtUp, isLacking, frozenBy }) =>
        isCaughtUp && isLacking !== true && frozenBy === undefined,
    )
  );
}
