/**
 * Prefetches what the upcoming requests will look up. With a million keys of 100 bytes, four fifths of a
 * GET's time went to cache misses in the lookup.
 */
import { PREFETCHED_MAX, type Domain, type Engine } from '../../engine/index.ts';
import { RequestSkimmer, type RequestPrefetcher } from '../../base/resp/index.ts';

/** After a batch on one key, such as a queue, this many requests are not prefetched. */
const UNPREFETCHED_MAX = 1024;

/** The input of further clients, which follows the current one's in the same array. */
export interface LaterInput {
  readonly bytes: Uint8Array;
  /** Where the piece that is being executed ends. */
  readonly pieceEnd: number;
  /** Undefined after the last piece. */
  domainOf(piece: number): Domain | undefined;
  endOf(piece: number): number;
}

export class LookAhead implements RequestPrefetcher {
  /** That of the client whose requests are shown next. */
  domain: Domain;
  /** Requests that were prefetched and not yet executed. */
  ahead = 0;
  readonly #engine: Engine;
  readonly #later: LaterInput;
  readonly #skimmer = new RequestSkimmer();
  /** Requests until prefetching is tried again. */
  #unprefetched = 0;

  constructor(engine: Engine, domain: Domain, later: LaterInput) {
    this.#engine = engine;
    this.domain = domain;
    this.#later = later;
  }

  get isDue(): boolean {
    return this.ahead === 0 && this.#unprefetched === 0 && this.#engine.isLarge;
  }

  /** Call before executing a request. */
  requestCame(): void {
    if (this.ahead > 0) this.ahead--;
    else if (this.#unprefetched > 0) this.#unprefetched--;
  }

  forget(): void {
    this.ahead = 0;
    this.#engine.prefetched.forget();
  }

  /** Prefetches for the requests in `bytes[start, end)` and the later input. Returns their number. */
  prefetcher(bytes: Uint8Array, start: number, end: number): number {
    const { prefetched } = this.#engine;
    const later = this.#later;
    prefetched.begin(bytes);
    let seen = this.#skim(bytes, start, end, this.domain, PREFETCHED_MAX);
    if (bytes === later.bytes) {
      let from = later.pieceEnd;
      for (let piece = 0; seen < PREFETCHED_MAX && !prefetched.isFull; piece++) {
        const domain = later.domainOf(piece);
        if (domain === undefined) break;
        const to = later.endOf(piece);
        seen += this.#skim(bytes, from, to, domain, PREFETCHED_MAX - seen);
        from = to;
      }
    }
    prefetched.lookUp();
    if (prefetched.isOfOneKey) this.#unprefetched = UNPREFETCHED_MAX;
    return seen;
  }

  #skim(
    bytes: Uint8Array,
    start: number,
    end: number,
    domain: Domain,
    requestsMax: number,
  ): number {
    const skimmer = this.#skimmer;
    const { prefetched } = this.#engine;
    let requests = 0;
    let position = skimmer.next(bytes, start, end);
    while (position !== -1) {
      requests++;
      if (skimmer.keyStart !== -1) prefetched.add(domain, skimmer.keyStart, skimmer.keyLength);
      for (let at = 0; at < 2 * skimmer.moreKeyCount; at += 2) {
        prefetched.add(domain, skimmer.moreKeys[at], skimmer.moreKeys[at + 1]);
      }
      if (requests === requestsMax || prefetched.isFull) break;
      position = skimmer.next(bytes, position, end);
    }
    return requests;
  }
}
