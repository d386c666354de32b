/** Whether leaders are heard: who has not heard a majority for long must not lead on. */
import type { RaftCore } from '../core.ts';
import type { Input } from '../effects.ts';
import type { PeerId } from '../types.ts';
import { decides } from './promises.ts';

/** One that leads. */
interface Reign {
  readonly term: number;
  readonly heardAtUs: Map<PeerId, number>;
  tickedAtUs: number;
  /** When it went on after it had been held up: meanwhile it could neither ask nor listen. */
  awakeAtUs: number;
}

/** A leader looks whether it is heard at each heartbeat, so it may take a little longer. */
const TIMEOUTS_MAX = 2;
/** Heartbeats are closer together than this part of a timeout, unless the leader is held up. */
const HELD_UP_SHARE = 1 / 3;

export class Attention {
  readonly #electionTimeoutUs: number;
  readonly #reigns = new Map<PeerId, Reign>();
  /** So much longer a peer may wait, since its machine is busy. */
  readonly #patienceUs = new Map<PeerId, number>();

  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutUs = electionTimeoutMs * 1000;
  }

  /**
   * A peer has taken a step.
   *
   * @returns for how long it has heard from no quorum, in µs, where it should not lead any more
   */
  stepped(id: PeerId, core: RaftCore, input: Input, nowUs: number): number | undefined {
    if (input.kind === 'patience') this.#patienceUs.set(id, input.patienceUs);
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
    // What else it does, it may do before it comes to look.
    if (input.kind !== 'tick') return undefined;
    // It asks at ticks alone, whatever other steps it has taken between them.
    if (nowUs - reign.tickedAtUs > this.#electionTimeoutUs * HELD_UP_SHARE) reign.awakeAtUs = nowUs;
    reign.tickedAtUs = nowUs;
    const { awakeAtUs } = reign;
    const limitUs = (this.#electionTimeoutUs + (this.#patienceUs.get(id) ?? 0)) * TIMEOUTS_MAX;
    const silenceUs = (peer: PeerId): number =>
      peer === id ? 0 : nowUs - Math.max(heardAtUs.get(peer) ?? nowUs, awakeAtUs);
    if (decides(configuration, (peer) => silenceUs(peer) <= limitUs)) return undefined;
    return Math.max(...[...configuration.addresses.keys()].map(silenceUs));
  }

  /** The process of a peer has ended. */
  ended(id: PeerId): void {
    this.#patienceUs.delete(id);
    this.#reigns.delete(id);
  }
}
