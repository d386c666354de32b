/**
 * The built-in metadata store: a Raft state machine, accessed through one peer.
 *
 * That peer may be a follower: it forwards commits, and gets a read index from the leader before it
 * answers a read. A commit is retried in a session until its outcome is known, and is applied once.
 */
import { asRevision, METADATA_KEYS, type Revision } from '../../model/index.ts';
import type { RaftPeer, RefusalReason } from '../../raft/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import { decodeApplied, encodeStoreCommand } from './codec.ts';
import type { Applied, HistoryBound } from './keyspace.ts';
import type {
  CommitOutcome,
  CompactOutcome,
  Compare,
  MetadataStore,
  ReadOutcome,
  ReadQuery,
  StoreRefusal,
  StoreView,
  Transaction,
  Watch,
  WatchHandler,
} from './metadata-store.ts';
import type { StoreMachine } from './store-machine.ts';

export interface RaftStoreOptions {
  /** How many revisions a watch can go back. Each costs the memory of its changes. */
  readonly historyRevisionsMax: number;
  /** Limits the history's memory: the total length of its keys and values, in characters. */
  readonly historyLengthMax: number;
  /** Timeout for a compaction. */
  readonly compactTimeoutMs: number;
}

const RAFT_STORE_DEFAULTS: RaftStoreOptions = Object.freeze({
  historyRevisionsMax: 10_000,
  historyLengthMax: 64 * 1024 * 1024,
  compactTimeoutMs: 5000,
});

export class RaftMetadataStore implements MetadataStore {
  readonly #machine: StoreMachine;
  readonly #peer: Pick<RaftPeer, 'propose' | 'read'>;
  readonly #bound: HistoryBound;
  readonly #compactTimeoutMs: number;

  /** @param machine the one that `peer` was opened with */
  constructor(
    machine: StoreMachine,
    peer: Pick<RaftPeer, 'propose' | 'read'>,
    options: Partial<RaftStoreOptions> = {},
  ) {
    const { historyRevisionsMax, historyLengthMax, compactTimeoutMs } = {
      ...RAFT_STORE_DEFAULTS,
      ...options,
    };
    this.#machine = machine;
    this.#peer = peer;
    this.#bound = { revisionsMax: historyRevisionsMax, lengthMax: historyLengthMax };
    this.#compactTimeoutMs = compactTimeoutMs;
  }

  read(query: ReadQuery, done: (outcome: ReadOutcome) => void): void {
    this.#peer.read((outcome) => {
      if (outcome.kind === 'refused') done({ kind: 'refused', reason: refusalOf(outcome.reason) });
      else done({ kind: 'read', ...this.#machine.keyspace.read(query) });
    });
  }

  view(): StoreView {
    return this.#machine.keyspace;
  }

  commit(
    transaction: Transaction,
    timeoutMs: number,
    done: (outcome: CommitOutcome) => void,
  ): void {
    checkStrings(transaction);
    const isHere = { compares: [...transaction.compares, NOT_MOVED], changes: transaction.changes };
    const command = encodeStoreCommand({ kind: 'commit', transaction: isHere, bound: this.#bound });
    this.#peer.propose(command, timeoutMs, (outcome) => {
      if (outcome.kind === 'applied') done(unlessMoved(decodeApplied(outcome.answer)));
      else if (outcome.kind === 'unknown') done(outcome);
      else done({ kind: 'refused', reason: refusalOf(outcome.reason) });
    });
  }

  watch(prefix: string, from: Revision, handler: WatchHandler): Watch {
    return this.#machine.watches.add(prefix, from, handler);
  }

  compact(through: Revision, done: (outcome: CompactOutcome) => void): void {
    const command = encodeStoreCommand({ kind: 'compact', through });
    this.#peer.propose(command, this.#compactTimeoutMs, (outcome) => {
      if (outcome.kind === 'applied') {
        const { revision } = decodeApplied(outcome.answer);
        done({ kind: 'compacted', compactRevision: asRevision(revision) });
      } else if (outcome.kind === 'unknown') done(outcome);
      else done({ kind: 'refused', reason: refusalOf(outcome.reason) });
    });
  }
}

/** Added to every commit, so that none succeeds after a migration: see `src/meta/migration`. */
const NOT_MOVED: Compare = { key: METADATA_KEYS.moved, modRevision: asRevision(0) };

function unlessMoved(outcome: Applied): CommitOutcome {
  const hasMoved =
    outcome.kind === 'conflict' && outcome.failed.some(({ key }) => key === METADATA_KEYS.moved);
  return hasMoved ? { kind: 'refused', reason: 'unavailable' } : outcome;
}

/** Ill-formed UTF-16 would not survive the log's UTF-8 encoding. */
function checkStrings({ compares, changes }: Transaction): void {
  for (const { key } of compares) invariant(key.isWellFormed(), 'a key is not valid Unicode');
  for (const change of changes) {
    const key = change.kind === 'deletePrefix' ? change.prefix : change.key;
    invariant(key.isWellFormed(), 'a key is not valid Unicode');
    if (change.kind === 'put')
      invariant(change.value.isWellFormed(), 'a value is not valid Unicode');
  }
}

function refusalOf(reason: RefusalReason): StoreRefusal {
  switch (reason) {
    case 'overloaded':
    case 'tooLarge':
    case 'stopped':
      return reason;
    case 'noLeader':
    case 'notLeader':
    case 'transferring':
    case 'changePending':
    case 'invalidChange':
    case 'notMember':
      return 'unavailable';
  }
}
