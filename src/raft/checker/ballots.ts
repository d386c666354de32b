/** Checks votes, both sent and persisted, and the leaders that they elect. */
import type { RaftCore } from '../core.ts';
import { isAtOrAfter } from '../rules.ts';
import type { Configuration, HardState, PeerId, Vote } from '../types.ts';
import type { Durable } from './durable.ts';
import { decides, type Broken } from './properties.ts';

export class Ballots {
  readonly #fail: Broken;
  readonly #diskOf: (id: PeerId) => Durable;
  /** By voter and term. */
  readonly #shown = new Map<string, PeerId>();
  readonly #leaders = new Map<number, PeerId>();

  constructor(broken: Broken, diskOf: (id: PeerId) => Durable) {
    this.#fail = broken;
    this.#diskOf = diskOf;
  }

  /** Call when a peer has just granted a vote. */
  given(id: PeerId, { term, log }: RaftCore, { from, lastIndex, lastTerm }: Vote): void {
    // Entries that its disk has lost were still acknowledged, so they count.
    const { lostThrough = log.last } = this.#diskOf(id);
    const last = isAtOrAfter(log.last, lostThrough) ? log.last : lostThrough;
    if (isAtOrAfter({ index: lastIndex, term: lastTerm }, last)) return;
    const has = `whose log ends with ${lastIndex} of term ${lastTerm}`;
    const own = `although its own ends with ${last.index} of term ${last.term}`;
    this.#fail('election-restriction', `${id} votes for ${from} in ${term}, ${has}, ${own}`);
  }

  /** Call when a peer starts to persist its vote. */
  written(id: PeerId, next: HardState): void {
    const { term, vote } = this.#diskOf(id).hardState;
    if (next.term !== term || vote === undefined || next.vote === vote) return;
    this.#fail('one-vote-a-term', `${id} retracts its vote for ${vote} in term ${term}`);
  }

  /** Call when a message reveals a vote. */
  shown(id: PeerId, term: number, candidate: PeerId): void {
    const { hardState } = this.#diskOf(id);
    if (hardState.term === term && hardState.vote !== candidate) {
      const message = `${id} sends a vote for ${candidate} in term ${term}`;
      this.#fail('durable-before-visible', `${message} before it is on its disk`);
    }
    const key = `${id} ${term}`;
    const before = this.#shown.get(key);
    if (before !== undefined && before !== candidate) {
      this.#fail('one-vote-a-term', `${id} votes for ${before} and for ${candidate} in ${term}`);
    }
    this.#shown.set(key, candidate);
  }

  /** Call when a peer becomes leader. */
  elected(id: PeerId, term: number, configuration: Configuration): void {
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== id) {
      this.#fail('election-safety', `${other} and ${id} both lead term ${term}`);
    }
    this.#leaders.set(term, id);
    const hasVoted = (peer: PeerId): boolean => {
      const { hardState } = this.#diskOf(peer);
      if (hardState.term === term) return hardState.vote === id;
      return this.#shown.get(`${peer} ${term}`) === id;
    };
    if (decides(configuration, hasVoted)) return;
    this.#fail('election-safety', `${id} leads term ${term} without the votes of a quorum`);
  }
}
