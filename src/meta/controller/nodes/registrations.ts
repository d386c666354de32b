/**
 * Batches registrations, so that a thousand nodes that start together need only a few commits. Each
 * is decided independently, so two that depend on each other never share a commit, and one that
 * changes the map is committed alone.
 */
import { CachectlError, type RegisterCall } from '../../../model/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import { Change, type Commits, type Committed } from '../../change/index.ts';
import { type AdmissionView, admit } from './admission.ts';

/** Called with undefined if the node was registered. */
type Settle = (error: CachectlError | undefined) => void;

interface Waiting extends RegisterCall {
  readonly settle: Settle;
}

export interface RegistrationHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  view(): AdmissionView;
  notLeading(): CachectlError;
}

const BATCH_MAX = 256;
const WAITING_MAX = 10_000;

export class Registrations {
  readonly #host: RegistrationHost;
  readonly #commits: Pick<Commits, 'commit'>;
  #waiting: Waiting[] = [];
  #isBusy = false;

  constructor(host: RegistrationHost, commits: Pick<Commits, 'commit'>) {
    this.#host = host;
    this.#commits = commits;
  }

  /** @param settle called once, asynchronously */
  add(call: RegisterCall, settle: Settle): void {
    if (this.#waiting.length >= WAITING_MAX) {
      const message = `${WAITING_MAX} registrations are pending, the most allowed`;
      this.#host.runtime.timers.defer(() => {
        settle(new CachectlError('ERR_CACHECTL_OVERLOADED', message));
      });
      return;
    }
    this.#waiting.push({ ...call, settle });
    this.#proceed();
  }

  #proceed(): void {
    if (this.#isBusy || this.#waiting.length === 0) return;
    this.#isBusy = true;
    // Defer, so that registrations from the same event loop turn share a commit.
    this.#host.runtime.timers.defer(() => this.#commitBatch());
  }

  #commitBatch(): void {
    const { batch, change } = this.#takeBatch();
    if (batch.length === 0) {
      this.#isBusy = false;
      this.#proceed();
      return;
    }
    this.#commits.commit(change, (outcome) => {
      this.#isBusy = false;
      this.#finish(batch, outcome);
      if (outcome !== 'stopped') this.#proceed();
    });
  }

  /** Decides pending registrations on the current state, and settles those that need no write. */
  #takeBatch(): { batch: Waiting[]; change: Change } {
    const view = this.#host.view();
    const change = new Change(view.fleet.state, view.wallMs);
    const batch: Waiting[] = [];
    const later: Waiting[] = [];
    const taken = new Set<string>();
    for (const waiting of this.#waiting) {
      const { id, host, port } = waiting.facts;
      const address = `${host}:${port}`;
      if (batch.length >= BATCH_MAX || taken.has(id) || taken.has(address)) {
        later.push(waiting);
        continue;
      }
      const own = change.fork();
      const refusal = admit(view, waiting.facts, own, waiting.saved);
      if (refusal !== undefined || own.isEmpty) {
        waiting.settle(refusal);
      } else if (change.isEntangledWith(own)) {
        later.push(waiting);
      } else {
        change.merge(own);
        taken.add(id).add(address);
        batch.push(waiting);
      }
    }
    this.#waiting = later;
    return { batch, change };
  }

  #finish(batch: readonly Waiting[], outcome: Committed): void {
    // The state has changed, so decide the batch again.
    if (outcome === 'conflict') {
      this.#waiting.unshift(...batch);
      return;
    }
    const isOver = outcome === 'stopped';
    const ended = isOver ? [...batch, ...this.#waiting.splice(0)] : batch;
    for (const { settle } of ended) {
      if (outcome === 'committed') settle(undefined);
      else settle(isOver ? this.#host.notLeading() : noMajority());
    }
  }
}

function noMajority(): CachectlError {
  const message = 'no quorum of meta peers accepted the registration';
  return new CachectlError('ERR_CACHECTL_NO_QUORUM', message);
}
