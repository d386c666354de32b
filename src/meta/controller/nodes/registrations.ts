/**
 * Carries out registrations: those that wait go into one commit, so that a thousand nodes that start
 * together cost a few. But each is decided as if it were the only one, so none goes along with
 * another whose outcome it rests on: one that changes the map goes alone.
 */
import { CachectlError, type RegisterCall } from '../../../cluster/index.ts';
import type { Runtime } from '../../../runtime/index.ts';
import { Change, type Commits, type Committed } from '../../change/index.ts';
import { type AdmissionView, admit } from './admission.ts';

/** Undefined: the node is registered. */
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
  readonly #commits: Commits;
  #waiting: Waiting[] = [];
  #isBusy = false;

  constructor(host: RegistrationHost, commits: Commits) {
    this.#host = host;
    this.#commits = commits;
  }

  /** @param settle called once, later */
  add(call: RegisterCall, settle: Settle): void {
    if (this.#waiting.length >= WAITING_MAX) {
      const words = `${WAITING_MAX} registrations are pending, the most allowed`;
      this.#host.runtime.timers.defer(() => {
        settle(new CachectlError('ERR_CACHECTL_OVERLOADED', words));
      });
      return;
    }
    this.#waiting.push({ ...call, settle });
    this.#goOn();
  }

  #goOn(): void {
    if (this.#isBusy || this.#waiting.length === 0) return;
    this.#isBusy = true;
    // Others that come in this turn of the event loop go into the same commit.
    this.#host.runtime.timers.defer(() => this.#commitBatch());
  }

  #commitBatch(): void {
    const { batch, change } = this.#takeBatch();
    if (batch.length === 0) {
      this.#isBusy = false;
      this.#goOn();
      return;
    }
    this.#commits.commit(change, (outcome) => {
      this.#isBusy = false;
      this.#finish(batch, outcome);
      if (outcome !== 'stopped') this.#goOn();
    });
  }

  /** Decides those that wait, as the state is; settles those for which nothing is to be written. */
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
    // What was decided no longer holds: it is decided anew.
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
  const words = 'no quorum of meta peers accepted the registration';
  return new CachectlError('ERR_CACHECTL_NO_QUORUM', words);
}
