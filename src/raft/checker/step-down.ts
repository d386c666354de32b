/** Checks that a leader steps down when it has not heard from a majority for too long. */
import type { RaftCore } from '../core.ts';
import type { Input } from '../effects.ts';
import type { PeerId } from '../types.ts';
import { decides } from './properties.ts';

/** One leader's term. */
interface Reign {
  readonly term: number;
  readonly heardAtUs: Map<PeerId, number>;
  tickedAtUs: number;
  /** When it resumed after a stall, during which it could neither send nor receive. */
  awakeAtUs: number;
}

/** A leader checks its quorum only at heartbeats, so it may take longer than one timeout. */
const TIMEOUTS_MAX = 2;
/** A gap between ticks longer than this share of a timeout counts as a stall. */
const STALL_SHARE = 1 / 3;

export class StepDownChecker {
  readonly #electionTimeoutUs: number;
  readonly #reigns = new Map<PeerId, Reign>();
  /** Each peer's timeout extension for a busy machine. */
  readonly #waitLimitUs = new Map<PeerId, number>();

  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutUs = electionTimeoutMs * 1000;
  }

  /**
   * Call after each step of a peer.
   *
   * @returns the longest silence in µs if it should have stepped down; otherwise undefined
   */
  stepped(id: PeerId, core: RaftCore, input: Input, nowUs: number): number | undefined {
    if (input.kind === 'waitLimit') this.#waitLimitUs.set(id, input.waitLimitUs);
    if (core.role !== 'leader') {
      this.#reigns.delete(id);
      return undefined;
    }
    let reign = this.#reigns.get(id);
    if (reign?.term !== core.term) {
      reign = { term: core.term, heardAtUs: new Map(), tickedAtUs: nowUs, awakeAtUs: nowUs };
      this.#reigns.set(id, reign);
    }
    const { heardAtUs } = reign;
    const { configuration } = core.log;
    for (const peer of configuration.addresses.keys()) {
      if (!heardAtUs.has(peer)) heardAtUs.set(peer, nowUs);
    }
    if (input.kind === 'message' && input.message.term === core.term) {
      heardAtUs.set(input.message.from, nowUs);
    }
    // It may handle other inputs before its next quorum check.
    if (input.kind !== 'tick') return undefined;
    // It sends heartbeats only at ticks, so other steps do not end a stall.
    if (nowUs - reign.tickedAtUs > this.#electionTimeoutUs * STALL_SHARE) reign.awakeAtUs = nowUs;
    reign.tickedAtUs = nowUs;
    const { awakeAtUs } = reign;
    const limitUs = (this.#electionTimeoutUs + (this.#waitLimitUs.get(id) ?? 0)) * TIMEOUTS_MAX;
    const silenceUs = (peer: PeerId): number =>
      peer === id ? 0 : nowUs - Math.max(heardAtUs.get(peer) ?? nowUs, awakeAtUs);
    if (decides(configuration, (peer) => silenceUs(peer) <= limitUs)) return undefined;
    return Math.max(...[...configuration.addresses.keys()].map(silenceUs));
  }

  /** The process of a peer has ended. */
  ended(id: PeerId): void {
    this.#waitLimitUs.delete(id);
    this.#reigns.delete(id);
  }
}
