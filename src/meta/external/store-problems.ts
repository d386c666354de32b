/** Operator-facing problems of an external store. Each is logged once, and again when resolved. */
import type { Log } from '../../base/runtime/index.ts';

/** In order of importance. */
const KINDS = ['history', 'membership', 'silence', 'refusal', 'slowness'] as const;

type Kind = (typeof KINDS)[number];

/** What a leader reports while the store refuses writes. */
export const refusedChanges = ({ place }: { readonly place: string }, reason: string): string =>
  `the store at ${place} rejects writes, so the cluster cannot be changed: ${reason}`;

export class StoreProblems {
  readonly #log: Log;
  readonly #words = new Map<Kind, string>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** The most important current problem. */
  get first(): string | undefined {
    for (const kind of KINDS) {
      const words = this.#words.get(kind);
      if (words !== undefined) return words;
    }
    return undefined;
  }

  has(kind: Kind): boolean {
    return this.#words.has(kind);
  }

  set(kind: Kind, words: string): void {
    const isNew = !this.#words.has(kind);
    this.#words.set(kind, words);
    if (isNew) this.#log.write('warn', words);
  }

  clear(kind: Kind): void {
    const words = this.#words.get(kind);
    if (words === undefined) return;
    this.#words.delete(kind);
    this.#log.write('info', `resolved: ${words}`);
  }
}
