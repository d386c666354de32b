/**
 * Checks by digest that all peers and snapshots have the same state at each index, and that no
 * operation is applied twice.
 */
import type { PeerId } from '../types.ts';
import type { Broken } from './properties.ts';

export class States {
  readonly #fail: Broken;
  /** The state's digest, by index. */
  readonly #applied = new Map<number, number>();
  /** Digests of quiescent peers, by applied index. */
  readonly #atRest = new Map<number, number>();
  /** Where each operation was applied. */
  readonly #tags = new Map<number | string, number>();

  constructor(broken: Broken) {
    this.#fail = broken;
  }

  applied(id: PeerId, index: number, digest: number, tag: number | string): void {
    if ((this.#applied.get(index) ?? digest) !== digest) {
      const message = `the state of ${id} at ${index} differs from that of another peer`;
      this.#fail('state-machine-safety', message);
    }
    this.#applied.set(index, digest);
    const before = this.#tags.get(tag) ?? index;
    if (before !== index) {
      this.#fail('exactly-once', `operation ${tag} is applied at ${before} and again at ${index}`);
    }
    this.#tags.set(tag, index);
  }

  saved(id: PeerId, index: number, digest: number): void {
    let at = index;
    while (at > 0 && !this.#applied.has(at)) at -= 1;
    if ((this.#applied.get(at) ?? 0) === digest) return;
    const message = `the snapshot of ${index} at ${id} has the state of another entry`;
    this.#fail('state-of-snapshot', message);
  }

  rests(id: PeerId, applied: number, digest: number): void {
    if ((this.#atRest.get(applied) ?? digest) !== digest) {
      this.#fail('equal-states', `${id} differs from another peer that has applied ${applied}`);
    }
    this.#atRest.set(applied, digest);
  }
}
