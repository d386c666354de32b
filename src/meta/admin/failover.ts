/** The cluster's failover settings, and the `status` problem for shards in their failover wait. */
import {
  FAILOVER_WAIT_RANGE_MS,
  few,
  formatDuration,
  hasFeature,
  METADATA_KEYS,
  plural,
  storedSettings,
  storedSettingsSchema,
  type ClusterSettings,
  type NodeId,
} from '../../model/index.ts';
import { Proofs } from '../controller/failover/index.ts';
import type { Fleet } from '../fleet/index.ts';
import { conflict, notFound, type WriteHandlers } from './handlers.ts';
import type { ServingProblem } from './serving.ts';

export interface FailoverSettings {
  readonly waitMs: number | 'forever';
  readonly failback: boolean;
}

export function failoverSettingsOf(settings: ClusterSettings | undefined): FailoverSettings {
  const canFailBack = hasFeature(settings?.featureVersion ?? 0, 'failoverSettings');
  return {
    waitMs: settings?.failoverWaitMs ?? FAILOVER_WAIT_RANGE_MS.min,
    failback: settings?.failback ?? canFailBack,
  };
}

export const failoverWrites = {
  'meta.set-failover': ({ draft, fleet }, input) => {
    const settings = draft.read(METADATA_KEYS.settings, storedSettingsSchema)?.value;
    if (settings === undefined) {
      throw notFound('cluster yet', 'It is created as soon as the meta peers have a leader.');
    }
    const { featureVersion } = fleet.state;
    if (!hasFeature(featureVersion, 'failoverSettings')) {
      throw conflict(
        `the failover settings cannot be changed at feature version ${featureVersion}: older releases would ignore them`,
        'Upgrade all meta peers, nodes and proxies, then run: cachectl upgrade finalize',
      );
    }
    const before = failoverSettingsOf(settings);
    const { waitMs = before.waitMs, failback = before.failback } = input;
    const changes = [
      ...(waitMs === before.waitMs
        ? []
        : [`wait changed from ${waitText(before.waitMs)} to ${waitText(waitMs)}`]),
      ...(failback === before.failback ? [] : [`failback turned ${failback ? 'on' : 'off'}`]),
    ];
    if (changes.length > 0) {
      const changed = { ...settings, failoverWaitMs: waitMs, failback };
      draft.put(METADATA_KEYS.settings, storedSettings(changed));
      const subject = `cluster ${settings.id}`;
      draft.event({ operation: 'meta.set-failover', subject, message: changes.join('; ') });
    }
    return () => ({ waitMs, failback });
  },
} satisfies Partial<WriteHandlers>;

const waitText = (waitMs: FailoverSettings['waitMs']): string =>
  waitMs === 'forever' ? waitMs : formatDuration(waitMs);

export function failoverWaitProblem(fleet: Fleet): ServingProblem | undefined {
  const { state } = fleet;
  const lost = state.map.shards.filter(
    ({ primary }) => primary === null || (fleet.isStopped(primary) && !state.isStopping(primary)),
  );
  if (lost.length === 0) return undefined;
  const proofs = new Proofs(fleet);
  const awaited: NodeId[][] = lost
    .filter((shard) => !proofs.canFailOverNow(shard))
    .map((shard) => proofs.survivors(shard))
    .filter((nodes) => nodes.length > 0);
  if (awaited.length === 0) return undefined;
  const names = [...new Set(awaited.flat())].map((node) => fleet.nameOf(node)).toSorted();
  const { waitMs } = failoverSettingsOf(state.settings);
  const limit = waitMs === 'forever' ? 'without a time limit' : `for up to ${waitText(waitMs)}`;
  return {
    finding: `the failover of ${plural(awaited.length, 'shard')} waits ${limit} for nodes that may have the only copy of acknowledged writes: ${few(names)}`,
    remedy: `Reconnect them or, to give up those writes, run for each: cachectl node remove ${names[0]} --force`,
  };
}
