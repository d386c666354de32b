/**
 * The follower role: handles appends, heartbeats and snapshots (Raft §5.3, §7).
 *
 * Every message here is from the leader of the current term. A follower acknowledges only the
 * prefix that the message has verified, and its responses wait in the outbox until that is durable.
 */
import { invariant } from '../base/runtime/invariant.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import type { RaftState } from './state.ts';
import {
  asIndex,
  type Append,
  type Heartbeat,
  type Index,
  type PeerId,
  type Position,
  type SnapshotChunk,
  type SnapshotMetadata,
} from './types.ts';

export class Follower {
  readonly #state: RaftState;
  readonly #receiver = new SnapshotReceiver();
  /** The highest index verified against a leader's log since this peer started. */
  #comparedThrough: Index = asIndex(0);
  #installing: { readonly sequence: number; readonly snapshot: SnapshotMetadata } | undefined;

  constructor(state: RaftState) {
    this.#state = state;
  }

  append(whole: Append): void {
    const { log, rules } = this.#state;
    for (const position of [positionBefore(whole), ...whole.entries]) this.#checkHistory(position);
    const message = afterCommit(whole, log.commit);
    if (message === undefined) {
      this.#accept(whole.from, log.commit);
      return;
    }
    const previous = { index: message.previousIndex, term: message.previousTerm };
    if (!log.has(previous)) {
      invariant(
        previous.index > log.commit,
        'leader completeness violated: the leader lacks a committed entry',
      );
      this.#reject(message.from, previous);
      return;
    }
    const missing = message.entries.slice(rules.entriesHeld(message, log));
    if (missing.length > 0) {
      if (missing[0].index <= log.lastIndex) this.#cutFrom(missing[0].index);
      this.#appendEntries(missing);
    }
    this.#commit(rules.commitAfterAppend(message, log));
    this.#accept(message.from, rules.acknowledges(message, log));
  }

  heartbeat(message: Heartbeat): void {
    const { log, rules } = this.#state;
    const commit = rules.commitAfterHeartbeat(message, log);
    // After a disk has lost entries, older ones that they had replaced may have reappeared.
    const known = this.#state.isWhole ? log.lastIndex : Math.max(log.commit, this.#comparedThrough);
    if (commit > known) {
      invariant(
        !this.#state.isWhole,
        'the log is shorter than what this peer has acknowledged: its disk was replaced or rolled back',
      );
      this.#reject(message.from, { index: asIndex(log.lastIndex + 1), term: log.last.term });
      return;
    }
    this.#commit(commit);
    this.#state.send(message.from, {
      kind: 'heartbeatResponse',
      readContext: message.readContext,
    });
  }

  snapshotChunk(message: SnapshotChunk): void {
    const { log, rules, outbox } = this.#state;
    const { snapshot } = message;
    this.#checkHistory(snapshot);
    if (rules.isStaleSnapshot(snapshot, log)) {
      this.#accept(message.from, log.commit);
      return;
    }
    if (rules.keepsLogAfter(snapshot, log)) {
      this.#commit(snapshot.index);
      this.#accept(message.from, snapshot.index);
      return;
    }
    const result = this.#receiver.take(message);
    if (result.kind !== 'refused') outbox.writeChunk(result.chunk);
    if (result.kind !== 'complete') {
      this.#state.send(message.from, {
        kind: 'snapshotResponse',
        index: snapshot.index,
        nextOffset: result.nextOffset,
      });
      return;
    }
    this.#install(snapshot);
    this.#accept(message.from, snapshot.index);
  }

  /** All writes through `sequence` are durable. @returns the snapshot to restore from now. */
  written(sequence: number): SnapshotMetadata | undefined {
    if (this.#installing === undefined || this.#installing.sequence > sequence) return undefined;
    const { snapshot } = this.#installing;
    this.#installing = undefined;
    this.#state.log.restoring(snapshot);
    return snapshot;
  }

  /** Committed entries are never overwritten, even by a leader: it may be another group's. */
  #checkHistory({ index, term }: Position): void {
    const { log } = this.#state;
    const own = index <= log.commit ? log.termAt(index) : undefined;
    invariant(
      own === undefined || own === term,
      "the leader's log conflicts with committed entries: it belongs to another group, or has lost its data",
    );
  }

  #install(snapshot: SnapshotMetadata): void {
    const { log, outbox, rules } = this.#state;
    const configuration = rules.configurationOf(snapshot, log);
    log.restore({ ...snapshot, configuration }, outbox.nextSequence);
    outbox.writeSnapshot(snapshot);
    outbox.event({ kind: 'snapshotInstalled', index: snapshot.index });
    outbox.event({ kind: 'configuration', configuration, index: snapshot.index });
    this.#installing = { sequence: outbox.nextSequence, snapshot };
  }

  #cutFrom(from: Index): void {
    const { log, outbox } = this.#state;
    const before = log.configurationIndex;
    this.#comparedThrough = asIndex(Math.min(this.#comparedThrough, from - 1));
    log.truncateFrom(from);
    outbox.event({ kind: 'truncated', from });
    if (log.configurationIndex !== before) this.#configurationChanged();
  }

  #appendEntries(entries: Append['entries']): void {
    const { log } = this.#state;
    const before = log.configurationIndex;
    log.append(entries);
    if (log.configurationIndex !== before) this.#configurationChanged();
  }

  #configurationChanged(): void {
    const { log, outbox } = this.#state;
    const { configuration, configurationIndex: index } = log;
    outbox.event({ kind: 'configuration', configuration, index });
  }

  #commit(index: Index): void {
    const { log, outbox } = this.#state;
    if (log.commitThrough(index)) outbox.event({ kind: 'committed', index: log.commit });
  }

  /** Tells the leader that the log lacks `previous`, with a hint for where to retry. */
  #reject(leader: PeerId, previous: Position): void {
    const hint = this.#state.log.lastPossibleMatch(previous);
    this.#state.send(leader, {
      kind: 'appendRejected',
      previousIndex: previous.index,
      hintIndex: hint.index,
      hintTerm: hint.term,
      lostEntries: !this.#state.isWhole,
    });
  }

  #accept(leader: PeerId, match: Index): void {
    if (match > this.#comparedThrough) this.#comparedThrough = match;
    this.#state.send(leader, { kind: 'appendAccepted', match });
  }
}

function positionBefore({ previousIndex, previousTerm }: Append): Position {
  return { index: previousIndex, term: previousTerm };
}

/**
 * Drops the part of a message up to the commit index, where the logs are known to match.
 * @returns `undefined` if nothing remains.
 */
function afterCommit(message: Append, commit: Index): Append | undefined {
  const overlap = commit - message.previousIndex;
  if (overlap <= 0) return message;
  if (overlap >= message.entries.length) return undefined;
  const { index: previousIndex, term: previousTerm } = message.entries[overlap - 1];
  return { ...message, previousIndex, previousTerm, entries: message.entries.slice(overlap) };
}
