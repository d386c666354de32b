/**
 * Builds a new cluster's state from a snapshot, and seeds a peer's data with it.
 *
 * The state is deterministic, because each peer of the new cluster builds its own. Its epoch and
 * revision skip ahead of any that the old cluster can have reached, or nodes would consider them
 * stale. `RestoreLoop` completes the restore.
 */
import { createHash } from 'node:crypto';
import {
  asEpoch,
  asRevision,
  countersSchema,
  FIRST_COUNTERS,
  FIRST_FEATURE_VERSION,
  hasFeature,
  storedSettings,
  storedSettingsSchema,
  epochSchema,
  METADATA_KEYS,
  type RestoreRecord,
  type Revision,
} from '../../model/index.ts';
import { asClusterId, seedPeer, type StorageError } from '../../raft/index.ts';
import type { Address, Runtime } from '../../base/runtime/index.ts';
import { seedStore, type StoreSeed } from '../external/index.ts';
import { StoreMachine, type Entry } from '../store/index.ts';
import type { Snapshot } from './file.ts';

/** More epochs and revisions than a cluster uses between a snapshot and its restore. */
const AHEAD = 2 ** 24;
/** The skip for tenant and namespace numbers, of which there are only two million. */
const NUMBERS_AHEAD = 2 ** 14;

/** Restores a snapshot into an external store, for all peers at once. */
export function restoreToStore(
  runtime: Pick<Runtime, 'clock' | 'timers'>,
  { store, cluster }: Pick<StoreSeed, 'store' | 'cluster'>,
  snapshot: Snapshot,
  done: (error: Error | undefined) => void,
): void {
  const stateMachine = new StoreMachine(runtime.timers);
  const { revision, entries } = restoredState(snapshot, cluster, new Map());
  stateMachine.keyspace.replace(revision, entries, []);
  const origin = `snapshot ${snapshot.head.sha256}`;
  const nowMs = Math.floor(runtime.clock.wallUs() / 1000);
  seedStore({ store, cluster, origin, stateMachine, nowMs }, done);
}

export interface RestoreOptions {
  /** The group's name, as in `MetaPeerOptions`. */
  readonly cluster: string;
  /** Relative to the disk's root; it must be empty. */
  readonly directory: string;
  /** All peers of the new group. */
  readonly peers: ReadonlyMap<string, Address>;
}

export function restoreSnapshot(
  runtime: Runtime,
  { cluster, directory, peers }: RestoreOptions,
  snapshot: Snapshot,
  done: (error: StorageError | undefined) => void,
): void {
  const stateMachine = new StoreMachine(runtime.timers);
  const { revision, entries } = restoredState(snapshot, cluster, peers);
  stateMachine.keyspace.replace(revision, entries, []);
  const identity = { cluster: asClusterId(cluster), directory };
  seedPeer({ runtime, ...identity, stateMachine }, done);
}

/** The state of the new cluster, which has an id of its own. */
function restoredState(
  { head, entries }: Snapshot,
  cluster: string,
  peers: ReadonlyMap<string, Address>,
): { readonly revision: Revision; readonly entries: readonly Entry[] } {
  const revision = asRevision(head.revision + AHEAD);
  const origin = JSON.stringify([head.sha256, head.clusterId, [...peers.keys()].toSorted()]);
  const id = `${cluster}-${createHash('sha1').update(origin).digest('hex').slice(0, 8)}`;
  const byKey = new Map(entries.map((entry) => [entry.key, entry]));
  const read = (key: string): unknown => JSON.parse(byKey.get(key)?.value ?? 'null');
  const put = (key: string, record: unknown): void => {
    const { createRevision = revision } = byKey.get(key) ?? {};
    byKey.set(key, { key, value: JSON.stringify(record), createRevision, modRevision: revision });
  };
  byKey.delete(METADATA_KEYS.moved);
  // Data that was saved in the old cluster is not loaded in this one, so nothing waits for it.
  for (const key of byKey.keys()) if (key.startsWith(METADATA_KEYS.stops)) byKey.delete(key);
  const settings = storedSettingsSchema.nullable().parse(read(METADATA_KEYS.settings));
  if (settings !== null) put(METADATA_KEYS.settings, storedSettings({ ...settings, id }));
  const mapEpoch = epochSchema.parse(read(METADATA_KEYS.epoch) ?? 0);
  const firstEpoch = asEpoch(mapEpoch + AHEAD);
  if (byKey.has(METADATA_KEYS.epoch)) put(METADATA_KEYS.epoch, firstEpoch);
  if (hasFeature(settings?.featureVersion ?? FIRST_FEATURE_VERSION, 'rejoin')) {
    const counters = countersSchema.parse(read(METADATA_KEYS.counters) ?? FIRST_COUNTERS);
    const tenant = counters.tenant + NUMBERS_AHEAD;
    const namespace = counters.namespace + NUMBERS_AHEAD;
    put(METADATA_KEYS.counters, { ...counters, tenant, namespace });
    put(METADATA_KEYS.epoch, firstEpoch);
    put(METADATA_KEYS.restore, {
      from: head.clusterId,
      firstEpoch,
      firstNamespace: namespace,
      pending: { mapEpoch, missing: [] },
    } satisfies RestoreRecord);
  }
  const sorted = [...byKey.values()].sort((one, other) => (one.key < other.key ? -1 : 1));
  return { revision, entries: sorted };
}
