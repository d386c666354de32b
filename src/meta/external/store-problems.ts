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
  readonly #messages = new Map<Kind, string>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** The most important current problem. */
  get first(): string | undefined {
    for (const kind of KINDS) {
      const message = this.#messages.get(kind);
      if (message !== undefined) return message;
    }
    return undefined;
  }

  has(kind: Kind): boolean {
    return this.#messages.has(kind);
  }

  set(kind: Kind, message: string): void {
    const isNew = !this.#messages.has(kind);
    this.#messages.set(kind, message);
    if (isNew) this.#log.write('warn', message);
  }

  clear(kind: Kind): void {
    const message = this.#messages.get(kind);
    if (message === undefined) return;
    this.#messages.delete(kind);
    this.#log.write('info', `resolved: ${message}`);
  }
}
