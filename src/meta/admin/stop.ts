/**
 * `cluster stop`: one commit orders every node to stop, and removes all replicas and moves. So each
 * shard stays with the primary that saves it. `StopLoop` does the rest.
 */
import {
  few,
  hasFeature,
  isMoveOver,
  isProxy,
  LEASE_TIMES,
  METADATA_KEYS,
  moveSchema,
  nodeRecordSchema,
  plural,
  TIMING,
  type NodeRecord,
  type StopOrder,
} from '../../model/index.ts';
import { conflict, type Reading, type WriteHandlers } from './handlers.ts';
import { readMap } from './shard-views.ts';

export const stopWrites = {
  'cluster.stop': (context, { waitMs, keepsRunning, force }) => {
    const { draft, fleet, nowMs, warnings } = context;
    const { featureVersion, settings, isRestoring } = fleet.state;
    if (!hasFeature(featureVersion, 'warmRestart')) {
      throw conflict(
        `the cluster cannot be stopped at feature version ${featureVersion}: older releases have no warm restarts`,
        'Upgrade all meta peers, nodes and proxies, then run: cachectl upgrade finalize',
      );
    }
    if (isRestoring) throw conflict('a restore is in progress', 'See: cachectl status');
    const nodes = draft
      .readAll(METADATA_KEYS.nodes, nodeRecordSchema)
      .map(({ value }) => value)
      .filter((node) => !isProxy(node) && node.state !== 'down')
      .toSorted((one, other) => (one.name < other.name ? -1 : 1));
    const losses = [...lossesOf(context, nodes)];
    if (losses.length > 0 && !force) {
      throw conflict(`data would be lost: ${losses.join('; ')}`, 'To stop anyway, add --force.');
    }
    warnings.push(...losses);
    for (const { id, bootId } of nodes) {
      draft.dependsOn(METADATA_KEYS.node(id));
      draft.put(METADATA_KEYS.stop(id), { id, bootId, waitMs, keepsRunning } satisfies StopOrder);
    }
    const map = readMap(draft);
    const running = new Set(nodes.map(({ id }) => id));
    const replicated = map.shards.filter(
      ({ primary, replicas, learners }) =>
        primary !== null && running.has(primary) && replicas.length + learners.length > 0,
    );
    // Bump the epoch even if no shard changes, so that a move being decided conflicts.
    draft.shards(
      map,
      replicated.map(({ id }) => ({ id, replicas: [], learners: [] })),
    );
    for (const { value: move } of draft.readAll(METADATA_KEYS.moves, moveSchema)) {
      if (isMoveOver(move)) continue;
      const ended = move.phase === 'dropping' ? { phase: 'done' } : ABORTED;
      draft.put(METADATA_KEYS.move(move.id), { ...move, ...ended, updatedAtMs: nowMs });
    }
    const { event } = draft.counters;
    const subject = `cluster ${settings?.id}`;
    draft.event({ operation: 'cluster.stop', subject, message: plural(nodes.length, 'node') });
    const stopped = nodes.map((node) => ({ name: node.name, savesData: savesData(context, node) }));
    return () => ({ nodes: stopped, event });
  },
} satisfies Partial<WriteHandlers>;

const ABORTED = { phase: 'aborted', error: 'the cluster was stopped' };

const savesData = ({ host }: Reading, { id }: NodeRecord): boolean =>
  host.accountOf(id)?.details?.savesData === true;

/** @param nodes the nodes that are not down */
function* lossesOf(context: Reading, nodes: readonly NodeRecord[]): Iterable<string> {
  const { shards } = readMap(context.draft);
  const primaries = new Set(shards.map(({ primary }) => primary));
  const { fleet, host } = context;
  const serving = nodes.filter(({ id }) => primaries.has(id));
  // The stop removes their replicas, which would take over if they have failed.
  const silentMs = (fleet.state.settings?.leaseMs ?? LEASE_TIMES.leaseMs) + TIMING.leaseDueMs;
  const silent = serving.filter(
    ({ id }) =>
      host.accountOf(id)?.details === undefined || (fleet.heardAgoMs(id) ?? Infinity) > silentMs,
  );
  if (silent.length > 0) {
    yield `there is no recent report from ${few(silent.map(({ name }) => name))}, which may have failed`;
  }
  const unsaved = serving.filter((node) => !silent.includes(node) && !savesData(context, node));
  if (unsaved.length > 0) {
    yield `--warm-restart is not enabled on ${few(unsaved.map(({ name }) => name))}`;
  }
  const running = new Set(nodes.map(({ id }) => id));
  const unserved = shards.filter(
    ({ primary }) =>
      primary === null || !(running.has(primary) || context.fleet.state.isStopping(primary)),
  );
  if (unserved.length > 0) yield `no primary is up for ${plural(unserved.length, 'shard')}`;
}
