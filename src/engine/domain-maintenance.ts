/** Periodic work on all domains: advancing their clocks and enforcing their limits. */
import type { Domain } from './domain.ts';

/** Domains processed per call; there may be thousands. */
const DOMAINS_A_TURN = 256;
/** Share of the memory for all ghost caches together. */
const GHOSTS_SHARE = 1 / 64;
/** Assumed record size for an empty domain. */
const RECORD_BYTES_GUESS = 128;

export class DomainMaintenance {
  readonly #domains: ReadonlyArray<Domain | undefined>;
  #nowSeconds = -1;
  /** Index of the next domain whose clock must be updated. */
  #nextToUpdate = 0;
  /** Domains whose ghost cache uses memory: in the last pass, and so far in this one. */
  #ghosts = 1;
  #ghostsSeen = 0;
  #next = 0;

  constructor(domains: ReadonlyArray<Domain | undefined>) {
    this.#domains = domains;
  }

  /**
   * Once a second, updates each policy's clock and each ghost cache's capacity, in batches.
   *
   * @param isOverloaded see `Engine.isOverloaded`
   * @returns whether all domains are up to date
   */
  updateClocks(nowMs: number, liveBytesMax: number, isOverloaded: boolean): boolean {
    const nowSeconds = Math.floor(nowMs / 1000);
    if (this.#nextToUpdate >= this.#domains.length) {
      if (nowSeconds === this.#nowSeconds) return true;
      this.#nowSeconds = nowSeconds;
      this.#nextToUpdate = 0;
      this.#ghosts = Math.max(1, this.#ghostsSeen);
      this.#ghostsSeen = 0;
    }
    const end = Math.min(this.#nextToUpdate + DOMAINS_A_TURN, this.#domains.length);
    for (; this.#nextToUpdate < end; this.#nextToUpdate++) {
      const domain = this.#domains[this.#nextToUpdate];
      if (domain === undefined) continue;
      domain.policy.nowSeconds = nowSeconds;
      const capacityBytes = Math.min(domain.account.bytesLimit, liveBytesMax);
      const bytesMean = domain.items === 0 ? RECORD_BYTES_GUESS : domain.bytes / domain.items;
      if (domain.ghost.isUsed) this.#ghostsSeen++;
      const ghostBytesMax = (liveBytesMax * GHOSTS_SHARE) / this.#ghosts;
      domain.ghost.adjust(capacityBytes, bytesMean, nowSeconds, ghostBytesMax, isOverloaded);
    }
    return end === this.#domains.length;
  }

  /** Visits the next batch of domains, round-robin, until `visit` returns false. */
  forSome(visit: (domain: Domain) => boolean): void {
    const count = this.#domains.length;
    for (let turn = Math.min(count, DOMAINS_A_TURN); turn > 0; turn--) {
      this.#next = (this.#next + 1) % count;
      const domain = this.#domains[this.#next];
      if (domain !== undefined && !visit(domain)) return;
    }
  }
}
