/** When the certificates of the meta peers expire. A leader with TLS asks the others regularly. */
import type { CertificateDates } from '../../model/index.ts';
import type { PeerId, PeerStatus } from '../../raft/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { nameOf, type IdentityAnswer } from './identity.ts';

/** Ticks between two requests to a peer that has answered. Each costs a TLS handshake. */
const PAUSE_TICKS = 30;

interface Host {
  certificate(): CertificateDates;
  ask(address: Address, done: (answer: IdentityAnswer) => void): void;
}

interface Asked {
  dates: CertificateDates | undefined;
  /** Ticks until the next request; Infinity while one is in flight. */
  ticksLeft: number;
}

export class PeerCertificates {
  readonly #host: Host;
  readonly #status: () => PeerStatus;
  readonly #asked = new Map<PeerId, Asked>();
  #term = 0;

  constructor(host: Host, status: () => PeerStatus) {
    this.#host = host;
    this.#status = status;
  }

  all(): ReadonlyMap<string, CertificateDates | undefined> {
    const { id, configuration } = this.#status();
    const own = this.#host.certificate();
    const datesOf = (peer: PeerId) =>
      peer === id || own.certificateEndsMs === undefined ? own : this.#asked.get(peer)?.dates;
    return new Map([...configuration.addresses.keys()].map((it) => [nameOf(it), datesOf(it)]));
  }

  /** The leader must call this once per second. */
  tick(): void {
    if (this.#host.certificate().certificateEndsMs === undefined) return;
    const { id, term, configuration } = this.#status();
    if (term !== this.#term) this.#asked.clear();
    this.#term = term;
    for (const [peer, address] of configuration.addresses) {
      const asked = this.#asked.get(peer) ?? { dates: undefined, ticksLeft: 0 };
      this.#asked.set(peer, asked);
      if (peer === id || --asked.ticksLeft > 0) continue;
      asked.ticksLeft = Infinity;
      this.#host.ask(address, (answer) => {
        const isMeant = answer.kind === 'identity' && answer.identity.peer === peer;
        asked.dates = isMeant ? answer.identity.certificate : undefined;
        asked.ticksLeft = answer.kind === 'silent' ? 0 : PAUSE_TICKS;
      });
    }
  }
}
