/**
 * Starts a peer: opens its snapshots and its log, reconciles them, and restores the state machine.
 */
import type { Address, Runtime } from '../base/runtime/index.ts';
import { encodeConfiguration, initialConfiguration } from '../base/wal/configuration.ts';
import { RaftCore } from './core.ts';
import { RAFT_LIMITS, type RaftLimits } from './options.ts';
import { restoreSteps } from './peer-machine.ts';
import { RaftPeer, type PeerObserver } from './peer.ts';
import { reconcile } from './recovery.ts';
import { RAFT_RULES, type Rules } from './rules.ts';
import { SESSION_LIMITS, SESSION_RULES, SessionStateMachine } from './sessions.ts';
import type { SessionRules } from './sessions.ts';
import { openSnapshotStore } from './snapshot-store.ts';
import type { FileSnapshotStore, SnapshotStoreOpening } from './snapshot-store.ts';
import { waitFor, type Coroutine } from '../base/runtime/coroutine.ts';
import type { LogBatch, LogContents, StateMachine, Transport } from './stores.ts';
import { asIndex, asTerm, type ClusterId, type PeerId } from './types.ts';
import { type StorageError, runStorageSteps } from '../base/wal/storage-error.ts';
import { openLog, type LogOpening, type OpenedLog } from '../base/wal/open.ts';
import type { SyncReport } from '../base/wal/log.ts';

export interface PeerOptions {
  readonly runtime: Runtime;
  readonly cluster: ClusterId;
  readonly peer: PeerId;
  /** Relative to the disk's root. Holds `log` and `snapshots` for this peer only. */
  readonly directory: string;
  readonly stateMachine: StateMachine;
  /** @param store the id of this peer's disk. */
  readonly transport: (store: Uint8Array) => Transport;
  /**
   * The voters of a new cluster, identical on each of them. Used only if the directory is empty. A
   * peer that will join an existing cluster omits this, and waits to be added.
   */
  readonly bootstrap?: ReadonlyMap<PeerId, Address>;
  readonly limits?: Partial<RaftLimits>;
  /** Entries between snapshots. Default: 10,000. */
  readonly snapshotEntries?: number;
  /** Bytes of commands that also trigger a snapshot. Default: 64 MiB. */
  readonly snapshotBytes?: number;
  readonly segmentBytesMax?: number;
  /**
   * What to do if the disk has lost acknowledged data. Default: `refuse`. With `repair` the peer
   * starts with what remains, and gets the rest from the leader.
   */
  readonly onDamage?: 'refuse' | 'repair';
  /** Called after each sync of the log. */
  readonly onSync?: (report: SyncReport) => void;
  /** Called with the recovered log. */
  readonly onRecovered?: (contents: LogContents) => void;
  readonly observer?: PeerObserver;
  /** Whether all peers can decode a vote with `leaderSilentMs`. Default: no. */
  readonly reportsLeaderSilence?: () => boolean;
  /** Replaced by tests, which put historical mistakes in their place. */
  readonly rules?: Partial<Rules>;
  readonly sessionRules?: Partial<SessionRules>;
}

export type PeerOpening =
  | { readonly error: undefined; readonly peer: RaftPeer }
  /** The message names the file and the remedy. */
  | { readonly error: StorageError };

const SNAPSHOT_DEFAULTS = Object.freeze({
  snapshotEntries: 10_000,
  snapshotBytes: 64 * 1024 * 1024,
});

export function openPeer(options: PeerOptions, done: (opening: PeerOpening) => void): void {
  const { peer, directory } = options;
  runStorageSteps(
    openSteps(options),
    directory,
    ({ message }) => `the data of peer ${peer} in ${directory} cannot be opened: ${message}`,
    (opened) => done(opened.error ? opened : { error: undefined, peer: opened.value }),
  );
}

function* openSteps(options: PeerOptions): Coroutine<RaftPeer> {
  const snapshots = yield* openSnapshots(options);
  try {
    const opened = yield* openLogOf(options, snapshots);
    try {
      return yield* begin(options, snapshots, opened);
    } catch (error) {
      yield* waitFor((done) => opened.log.close(done));
      throw error;
    }
  } catch (error) {
    yield* waitFor((done) => snapshots.close(done));
    throw error;
  }
}

/** The options needed to open only the storage. */
type DataOptions = Pick<
  PeerOptions,
  'runtime' | 'cluster' | 'peer' | 'directory' | 'onDamage' | 'segmentBytesMax' | 'onSync'
>;

export function* openSnapshots(options: DataOptions): Coroutine<FileSnapshotStore> {
  const { runtime, cluster, onDamage = 'refuse' } = options;
  const directory = `${options.directory}/snapshots`;
  const opening = yield* waitFor<SnapshotStoreOpening>((done) =>
    openSnapshotStore(runtime, { directory, cluster, onDamage }, (result) =>
      done(undefined, result),
    ),
  );
  if (opening.error !== undefined) throw opening.error;
  return opening.store;
}

export function* openLogOf(
  options: DataOptions,
  snapshots: FileSnapshotStore,
): Coroutine<OpenedLog> {
  const { runtime, cluster, peer, onDamage = 'refuse', segmentBytesMax, onSync } = options;
  const opening = yield* waitFor<LogOpening>((done) =>
    openLog(
      runtime,
      {
        directory: `${options.directory}/log`,
        cluster,
        peer,
        onDamage,
        snapshotHeld: { latest: snapshots.latest },
        ...(segmentBytesMax === undefined ? {} : { segmentBytesMax }),
        ...(onSync === undefined ? {} : { onSync }),
      },
      (result) => done(undefined, result),
    ),
  );
  if (opening.error !== undefined) throw opening.error;
  return opening;
}

function* begin(
  options: PeerOptions,
  snapshots: FileSnapshotStore,
  { log, store, contents: found }: OpenedLog,
): Coroutine<RaftPeer> {
  const { runtime, cluster, peer, observer = {} } = options;
  const { snapshotEntries, snapshotBytes } = { ...SNAPSHOT_DEFAULTS, ...options };
  const { contents: reconciled, repair } = reconcile(found, snapshots.latest);
  const { hardState, snapshot } = reconciled;
  if (repair === 'reset') {
    yield* waitFor((done) => log.append({ hardState, snapshot, entries: [] }, done));
  } else if (repair === 'note' && snapshot !== undefined) {
    yield* waitFor((done) => log.compact(snapshot, asIndex(0), done));
  }
  const first = firstBatch(reconciled, options.bootstrap);
  if (first !== undefined) yield* waitFor((done) => log.append(first, done));
  const contents = first === undefined ? reconciled : { ...reconciled, ...first };
  options.onRecovered?.(contents);
  const machine = new SessionStateMachine(options.stateMachine, SESSION_LIMITS, {
    ...SESSION_RULES,
    ...options.sessionRules,
  });
  if (snapshot !== undefined) yield* restoreSteps(machine, snapshots, snapshot);
  const limits = { ...RAFT_LIMITS, ...options.limits };
  const core = new RaftCore({
    reportsLeaderSilence: options.reportsLeaderSilence,
    identity: { cluster, id: peer },
    limits,
    rules: { ...RAFT_RULES, ...options.rules },
    random: runtime.random,
    contents,
    nowUs: runtime.clock.monotonicUs(),
  });
  return new RaftPeer(peer, {
    runtime,
    limits,
    core,
    machine,
    log,
    snapshots,
    observer,
    snapshotEntries,
    snapshotBytes,
    transport: options.transport(store),
    close: (done) => log.close(() => snapshots.close(() => done())),
  });
}

/** A new cluster's first write: its initial configuration, as an entry of term 1. */
function firstBatch(
  { hardState, snapshot, entries, lostThrough }: LogContents,
  bootstrap: ReadonlyMap<PeerId, Address> | undefined,
): (LogBatch & Pick<LogContents, 'hardState'>) | undefined {
  const isEmpty =
    hardState.term === 0 &&
    snapshot === undefined &&
    entries.length === 0 &&
    lostThrough === undefined;
  if (!isEmpty || bootstrap === undefined) return undefined;
  const term = asTerm(1);
  const bytes = encodeConfiguration(initialConfiguration(bootstrap));
  return {
    hardState: { term, vote: undefined },
    snapshot: undefined,
    entries: [{ index: asIndex(1), term, kind: 'configuration', bytes }],
  };
}
