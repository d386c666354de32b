/**
 * Decides whether the leader is gone, before a takeover.
 *
 * It is enough that a majority does not hear the leader. A peer that reaches no majority may itself
 * be cut off, so it asks through the store, where a live leader responds. Without a response for a
 * while it may take over too, so a single surviving peer can lead.
 */
import type { Configuration, PeerId, Term } from '../../raft/index.ts';

/** How often the leader checks the store for peers that are looking for it. */
export const SIGN_MS = 400;
const NO_SIGN_MS = 1500;

export class LeaderCheck {
  /** The term that the answers are for. */
  readonly nextTerm: Term;
  readonly endsAtUs: number;
  /** Some peer still hears the leader. */
  isRefused = false;
  readonly #configuration: Configuration;
  readonly #agreeing = new Set<PeerId>();

  constructor(configuration: Configuration, self: PeerId, nextTerm: Term, endsAtUs: number) {
    this.#configuration = configuration;
    this.nextTerm = nextTerm;
    this.endsAtUs = endsAtUs;
    this.agrees(self);
  }

  /** Records that this peer does not hear the leader either. */
  agrees(peer: PeerId): void {
    if (this.#configuration.voters.includes(peer)) this.#agreeing.add(peer);
  }

  get hasMajority(): boolean {
    return this.#agreeing.size * 2 > this.#configuration.voters.length;
  }
}

/** Tracks the leader's signs of life in the store. */
export class Signs {
  #soughtAtUs = -Infinity;
  #last = '';
  #changedAtUs = -Infinity;

  /** Whether it is time to ask again. */
  seeks(nowUs: number): boolean {
    if (nowUs - this.#soughtAtUs < SIGN_MS * 1000) return false;
    this.#soughtAtUs = nowUs;
    return true;
  }

  /** @returns whether the sign has been unchanged for so long that the leader is presumed dead */
  tick(sign: string, nowUs: number): boolean {
    if (sign !== this.#last) {
      this.#last = sign;
      this.#changedAtUs = nowUs;
    }
    return nowUs - this.#changedAtUs >= NO_SIGN_MS * 1000;
  }
}
