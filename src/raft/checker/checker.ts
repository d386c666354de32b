/**
 * Checks Raft's safety properties against every step of every peer. Both the simulator and the
 * core's own test worlds use it.
 *
 * It has a global view: every committed entry, each term's leader, each visible vote, and what each
 * disk has acknowledged. It examines only the changed part of a log, so a check costs about as much
 * as the step.
 *
 * This file checks the log. `ballots.ts` checks votes and leaders, `memberships.ts` configuration
 * changes, and `states.ts` state machines. A new property needs a row in `properties.ts` and a check.
 */
import { crc32 } from 'node:zlib';
import { invariant } from '../../base/runtime/index.ts';
import type { RaftCore } from '../core.ts';
import type { Effects, Input, Persist } from '../effects.ts';
import type { RaftLog } from '../log.ts';
import type { LogContents } from '../stores.ts';
import type { AppendAccepted, Configuration, Entry, Message, PeerId } from '../types.ts';
import { StepDownChecker } from './step-down.ts';
import { Ballots } from './ballots.ts';
import { Comparisons } from './comparisons.ts';
import { Durable } from './durable.ts';
import { Memberships } from './memberships.ts';
import { decides, type Broken } from './properties.ts';
import { States } from './states.ts';

interface Known {
  readonly content: number;
  readonly previousTerm: number | undefined;
}

interface Committed {
  readonly term: number;
  readonly content: number;
  /** The term of the leader that committed it. */
  readonly inTerm: number;
}

/** A peer as it was after its last step. */
interface Seen {
  isLeader: boolean;
  term: number;
  vote: PeerId | undefined;
  commit: number;
  base: number;
  /** Terms of its log after `base`. */
  terms: number[];
  configuration: Configuration | undefined;
}

/** Packs term and index into one number, which works because terms stay small. */
const INDEXES_MAX = 2 ** 32;

export class RaftChecker {
  readonly #fail: Broken;
  readonly #committed = new Map<number, Committed>();
  readonly #durable = new Map<PeerId, Durable>();
  /** Each peer's unacknowledged writes. */
  readonly #writes = new Map<PeerId, Persist[]>();
  readonly #seen = new Map<PeerId, Seen>();
  readonly #entries = new Map<number, Known>();
  readonly #comparisons = new Comparisons();
  readonly #attention: StepDownChecker;
  readonly #ballots: Ballots;
  readonly #memberships: Memberships;
  readonly #states: States;
  #commit = 0;

  constructor(electionTimeoutMs: number, broken: Broken) {
    this.#fail = broken;
    this.#attention = new StepDownChecker(electionTimeoutMs);
    this.#ballots = new Ballots(broken, (id) => this.#durableOf(id));
    this.#memberships = new Memberships(broken);
    this.#states = new States(broken);
  }

  /** The highest index that any peer has known to be committed. */
  get commit(): number {
    return this.#commit;
  }

  /** The process of a peer has ended. */
  ended(id: PeerId): void {
    this.#attention.ended(id);
  }

  /** Call when a peer opens its log, which must contain all that its disk acknowledged. */
  opened(id: PeerId, contents: LogContents): void {
    const durable = this.#durableOf(id);
    const missing = durable.missingIn(contents);
    if (missing !== undefined) {
      this.#fail('disk-keeps-promises', `the disk of ${id} has lost ${missing}`);
    }
    durable.recovered(contents);
    const start = contents.snapshot?.index ?? 0;
    this.#seen.set(id, {
      isLeader: false,
      term: 0,
      vote: undefined,
      configuration: undefined,
      commit: start,
      base: start,
      terms: [],
    });
    this.#writes.set(id, []);
  }

  /** @param commit the highest index known to be committed when the read was asked for */
  read(id: PeerId, commit: number, applied: number): void {
    if (applied >= commit) return;
    this.#fail(
      'fresh-reads',
      `${id} reads at ${applied}, but ${commit} was committed before the read began`,
    );
  }

  /** A peer has taken a step, and is about to perform its effects. */
  stepped(id: PeerId, core: RaftCore, input: Input, effects: Effects, nowUs: number): void {
    const { apply, events, messages, persist } = effects;
    const seen = this.#seen.get(id);
    invariant(seen !== undefined, 'the peer took a step before opening its log');
    if (input.kind === 'persisted') this.#acknowledge(id, input.sequence, core.log);
    if (persist?.hardState !== undefined) this.#ballots.written(id, persist.hardState);
    if (persist !== undefined) this.#writes.get(id)?.push(persist);
    if (input.kind === 'message') {
      const { message } = input;
      this.#comparisons.took(id, core, message);
      const isNewVote = seen.term !== core.term || seen.vote !== core.vote;
      if (message.kind === 'vote' && message.term === core.term && isNewVote) {
        if (core.vote === message.from) this.#ballots.given(id, core, message);
      }
    }
    this.#checkHeard(id, core, input, nowUs);
    const { log } = core;
    const leads = core.role === 'leader';
    const ledBefore = seen.isLeader && seen.term === core.term;
    const lastBefore = seen.base + seen.terms.length;
    const restored = events.find((event) => event.kind === 'snapshotInstalled');
    this.#checkLog(id, seen, core, ledBefore, restored !== undefined);
    if (leads && !ledBefore) this.#checkElected(id, core, seen.configuration);
    if (log.commit !== seen.commit) this.#checkCommit(id, seen, core, leads || ledBefore);
    if (leads && log.configurationIndex > lastBefore) this.#memberships.appended(id, core, input);
    if (restored !== undefined) this.#memberships.installed(id, log, restored.index);
    if (apply.length > 0 && apply[apply.length - 1].index > log.stable) {
      this.#fail('durable-before-visible', `${id} applies an entry that is not on its disk`);
    }
    for (const message of messages) this.#checkMessage(id, log, message);
    seen.isLeader = leads;
    seen.term = core.term;
    seen.vote = core.vote;
    seen.commit = log.commit;
    seen.configuration = log.configuration;
  }

  /**
   * Call when a peer has applied a command.
   *
   * @param digest covers everything that its state machine has applied through `index`
   * @param tag identifies the client operation
   */
  applied(id: PeerId, index: number, digest: number, tag: number | string): void {
    if (!this.#committed.has(index)) {
      this.#fail(
        'state-machine-safety',
        `${id} applies entry ${index}, which no peer has committed`,
      );
    }
    this.#states.applied(id, index, digest, tag);
  }

  /** @param digest of the state that the snapshot of `index` was made of */
  saved(id: PeerId, index: number, digest: number): void {
    this.#states.saved(id, index, digest);
  }

  /** Call when a peer is quiescent, with the digest of its state. */
  rests(id: PeerId, applied: number, digest: number): void {
    this.#states.rests(id, applied, digest);
  }

  /** Records that all writes through `sequence` were reported durable. */
  #acknowledge(id: PeerId, sequence: number, log: RaftLog): void {
    const writes = this.#writes.get(id) ?? [];
    while (writes.length > 0 && writes[0].sequence <= sequence) {
      const [{ hardState, snapshot, entries }] = writes.splice(0, 1);
      this.#durableOf(id).acknowledge({ hardState, snapshot, entries });
    }
    if (this.#durableOf(id).holds(log.stable, log.termAt(log.stable))) return;
    this.#fail(
      'durable-before-visible',
      `${id} treats entry ${log.stable} as durable, but it is not`,
    );
  }

  #checkHeard(id: PeerId, core: RaftCore, input: Input, nowUs: number): void {
    const silenceUs = this.#attention.stepped(id, core, input, nowUs);
    if (silenceUs === undefined) return;
    const detail = `${id} still leads term ${core.term} without hearing from a quorum`;
    this.#fail('heard-leader', `${detail} for ${Math.floor(silenceUs / 1000)} ms`);
  }

  #durableOf(id: PeerId): Durable {
    let durable = this.#durable.get(id);
    if (durable === undefined) {
      durable = new Durable();
      this.#durable.set(id, durable);
    }
    return durable;
  }

  /** Checks the changed suffix of the log, found by comparing terms backwards. */
  #checkLog(
    id: PeerId,
    seen: Seen,
    { log, term }: RaftCore,
    ledBefore: boolean,
    isRestored: boolean,
  ): void {
    this.#forget(seen, log);
    const { terms, base } = seen;
    const isAsBefore =
      base + terms.length === log.lastIndex && (terms.at(-1) ?? log.last.term) === log.last.term;
    if (isAsBefore) return;
    let equal = Math.min(base + terms.length, log.lastIndex);
    while (equal > base && terms[equal - base - 1] !== log.termAt(equal)) equal -= 1;
    if (ledBefore && equal < base + terms.length) {
      this.#fail(
        'leader-append-only',
        `${id} drops entry ${equal + 1} while it leads term ${term}`,
      );
    }
    if (equal === log.lastIndex && !isRestored) {
      this.#fail('cut-on-conflict', `${id} drops entry ${equal + 1} without replacing it`);
    }
    terms.length = equal - base;
    for (let index = equal + 1; index <= log.lastIndex; index += 1) {
      const entry = log.entryAt(index);
      if (entry === undefined) continue;
      terms.push(entry.term);
      this.#checkEntry(id, entry, log.termAt(index - 1));
    }
  }

  /** Moves the tracked base after a compaction or a restore. */
  #forget(seen: Seen, log: RaftLog): void {
    const base = log.base.index;
    if (base === seen.base) return;
    seen.terms = base > seen.base ? seen.terms.slice(base - seen.base) : [];
    seen.base = base;
  }

  #checkEntry(id: PeerId, entry: Entry, previousTerm: number | undefined): void {
    const key = entry.term * INDEXES_MAX + entry.index;
    const content = contentOf(entry);
    const known = this.#entries.get(key);
    if (known === undefined) {
      this.#entries.set(key, { content, previousTerm });
      return;
    }
    const comesAfter = previousTerm ?? known.previousTerm;
    if (known.content !== content || (known.previousTerm ?? comesAfter) !== comesAfter) {
      const where = `index ${entry.index}, term ${entry.term}`;
      this.#fail(
        'log-matching',
        `the log of ${id} has a different history from another log at ${where}`,
      );
    }
  }

  #checkElected(id: PeerId, { term, log }: RaftCore, before: Configuration | undefined): void {
    this.#ballots.elected(id, term, before ?? log.configuration);
    for (let index = this.#commit; index > log.base.index; index -= 1) {
      const committed = this.#committed.get(index);
      // A leader may learn of its election long after a later leader has taken over.
      if (committed === undefined || committed.inTerm >= term) continue;
      if (log.termAt(index) === committed.term) continue;
      const has = log.termAt(index);
      const instead = has === undefined ? 'nothing' : `an entry of term ${has}`;
      this.#fail(
        'leader-completeness',
        `${id} leads term ${term} with ${instead} at ${index}, committed in term ${committed.inTerm}`,
      );
    }
  }

  #checkCommit(id: PeerId, seen: Seen, core: RaftCore, leads: boolean): void {
    const { log } = core;
    if (log.commit < seen.commit) {
      this.#fail(
        'commit-never-regresses',
        `${id} lowers its commit index from ${seen.commit} to ${log.commit}`,
      );
    }
    if (leads) this.#checkCommitOnQuorum(id, core, seen.configuration ?? log.configuration);
    else if (log.commit > this.#comparisons.through(id, core.term)) {
      const detail = `${id} commits entry ${log.commit} of term ${core.term}`;
      this.#fail('compared-first', `${detail}, which it has not compared with its leader`);
    }
    for (let index = seen.commit + 1; index <= log.commit; index += 1) {
      const entry = log.entryAt(index);
      const known = this.#committed.get(index);
      if (entry === undefined) {
        const isBase = index === log.base.index;
        if (known === undefined || (isBase && known.term !== log.base.term)) {
          this.#fail(
            'state-machine-safety',
            `${id} has a snapshot of entry ${index} that differs from the committed entry`,
          );
        }
        continue;
      }
      const content = contentOf(entry);
      if (known === undefined) {
        if (!leads) {
          this.#fail('state-machine-safety', `${id} commits entry ${index} before any leader has`);
        }
        this.#committed.set(index, { term: entry.term, content, inTerm: core.term });
        this.#commit = Math.max(this.#commit, index);
        this.#memberships.committed(entry);
      } else if (known.term !== entry.term || known.content !== content) {
        const terms = `of term ${entry.term}, but another peer committed one of term ${known.term}`;
        this.#fail('state-machine-safety', `${id} commits entry ${index} ${terms}`);
      }
    }
  }

  #checkCommitOnQuorum(id: PeerId, { log, term }: RaftCore, configuration: Configuration): void {
    const entryTerm = log.termAt(log.commit);
    if (entryTerm !== term) {
      const detail = `${id} leads term ${term} and commits entry ${log.commit} of term ${entryTerm}`;
      this.#fail('commit-on-quorum', detail);
    }
    const holds = (peer: PeerId): boolean => this.#durableOf(peer).holds(log.commit, entryTerm);
    if (!decides(configuration, holds)) {
      this.#fail(
        'commit-on-quorum',
        `${id} commits entry ${log.commit}, which is on too few disks`,
      );
    }
  }

  #checkMessage(id: PeerId, log: RaftLog, message: Message): void {
    const durable = this.#durableOf(id);
    const { hardState } = durable;
    const isTermDurable = hardState.term >= message.term;
    if (!isTermDurable) {
      const detail = `${id} sends ${message.kind} of term ${message.term}`;
      this.#fail('durable-before-visible', `${detail}, but its disk has term ${hardState.term}`);
    }
    if (message.kind === 'vote') this.#ballots.shown(id, message.term, id);
    if (message.kind === 'voteResponse' && message.granted) {
      this.#ballots.shown(id, message.term, message.to);
    }
    if (message.kind !== 'appendAccepted') return;
    if (!durable.holds(message.match, log.termAt(message.match))) {
      const detail = `${id} acknowledges entry ${message.match}`;
      this.#fail('durable-before-visible', `${detail} before it is on its disk`);
    }
    this.#checkCompared(id, log, message);
    this.#checkAgreement(id, durable, message);
  }

  #checkCompared(id: PeerId, { commit }: RaftLog, { to, term, match }: AppendAccepted): void {
    if (match <= Math.max(commit, this.#comparisons.through(id, term))) return;
    this.#fail('compared-first', `${id} acknowledges entry ${match} to ${to} without comparing it`);
  }

  /** An acknowledged prefix must match the leader's log. */
  #checkAgreement(id: PeerId, durable: Durable, { to, term, match }: AppendAccepted): void {
    const leader = this.#seen.get(to);
    if (leader === undefined || !leader.isLeader || leader.term !== term) return;
    if (match <= leader.base) return;
    const entryTerm = leader.terms[match - leader.base - 1];
    if (entryTerm !== undefined && durable.holds(match, entryTerm)) return;
    this.#fail(
      'log-matching',
      `${id} acknowledges entry ${match} to ${to}, whose entry ${match} differs`,
    );
  }
}

function contentOf({ kind, bytes }: Entry): number {
  return crc32(bytes) ^ kind.length;
}
