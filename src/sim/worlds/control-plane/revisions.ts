/**
 * Checks revisions, from the replies to clients and from the peers' states: every observer sees a
 * value at the same revision, a commit that starts after another has returned gets no lower
 * revision, and two peers at one revision have the same data.
 */
import type { Entry, StoreView } from '../../../meta/index.ts';
import { OracleViolation } from '../../kernel/simulation.ts';
import type { CommitCall } from './calls.ts';

interface Acknowledged {
  readonly revision: number;
  readonly calledAt: number;
  readonly returnedAt: number;
  readonly changes: CommitCall['changes'];
}

export class Revisions {
  readonly acknowledged: Acknowledged[] = [];
  readonly #states = new Map<number, readonly Entry[]>();
  readonly #putAt = new Map<string, number>();

  /** Records a peer's state at its current revision. */
  reached(peer: string, view: StoreView): void {
    const entries = view.list('');
    const known = this.#states.get(view.revision);
    if (known === undefined) {
      this.#states.set(view.revision, entries);
    } else if (JSON.stringify(known) !== JSON.stringify(entries)) {
      const message = `${peer} differs from another peer at revision ${view.revision}`;
      throw new OracleViolation('equal-states', message);
    }
  }

  /** The peers' state at a revision; undefined if none was observed at it. */
  stateAt(revision: number): readonly Entry[] | undefined {
    return this.#states.get(revision);
  }

  /** Records that a client saw `value`, which is written only once, at `revision`. */
  observed(value: string, revision: number): void {
    const known = this.#putAt.get(value) ?? revision;
    this.#putAt.set(value, known);
    if (known !== revision) {
      const message = `${value} was put at revision ${known}, and at ${revision}`;
      throw new OracleViolation('revisions', message);
    }
  }

  committed(acknowledged: Acknowledged): void {
    this.acknowledged.push(acknowledged);
    for (const change of acknowledged.changes) {
      if (change.kind === 'put') this.observed(change.value, acknowledged.revision);
    }
  }

  /** Call at the end of the run. */
  checkOrder(): void {
    const byReturn = this.acknowledged.toSorted((a, b) => a.returnedAt - b.returnedAt);
    const byCall = this.acknowledged.toSorted((a, b) => a.calledAt - b.calledAt);
    let highest = 0;
    let next = 0;
    for (const { calledAt, revision } of byCall) {
      for (; next < byReturn.length && byReturn[next].returnedAt < calledAt; next += 1) {
        highest = Math.max(highest, byReturn[next].revision);
      }
      if (revision < highest) {
        const message = `a commit got revision ${revision} though ${highest} was assigned before it began`;
        throw new OracleViolation('revisions', message);
      }
    }
  }
}
