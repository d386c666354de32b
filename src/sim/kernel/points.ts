/**
 * Counts coverage points: rare situations that a campaign must reach. A simulation proves nothing
 * about a situation that it never reaches, so a campaign fails if it misses a declared point.
 */

export interface PointHits {
  hits: number;
  /** The lowest seed that reached it, if any. */
  firstSeed: number | undefined;
}

/** The hit counts of one run or one campaign. */
export class Points {
  readonly #hits = new Map<string, PointHits>();

  /** @param declared the names that a campaign must reach */
  constructor(declared: readonly string[] = []) {
    for (const name of declared) this.#hits.set(name, { hits: 0, firstSeed: undefined });
  }

  /** @param seed the run that hit the point `hits` times */
  add(name: string, hits: number, seed: number): void {
    const entry = this.#hits.get(name);
    if (entry === undefined) {
      this.#hits.set(name, { hits, firstSeed: seed });
      return;
    }
    if (entry.firstSeed === undefined || seed < entry.firstSeed) entry.firstSeed = seed;
    entry.hits += hits;
  }

  hitsOf(name: string): number {
    return this.#hits.get(name)?.hits ?? 0;
  }

  /** Sorted by name. */
  entries(): Array<[string, Readonly<PointHits>]> {
    return [...this.#hits].sort((a, b) => (a[0] < b[0] ? -1 : 1));
  }

  /** Names of declared points that were never hit, sorted. */
  get missed(): string[] {
    return this.entries()
      .filter(([, { hits }]) => hits === 0)
      .map(([name]) => name);
  }
}
