/**
 * Commits the controller's changes, and reports each outcome only once the local state reflects it,
 * so that the next decision sees it.
 *
 * After an unknown outcome the state is first brought up to date. If the change is not in it, it
 * may still commit later, but only while its conditions hold, and so before any change with the
 * same conditions.
 */
import { METADATA_KEYS, type Revision } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { MetadataStore } from '../store/index.ts';
import type { ClusterState } from '../fleet/index.ts';
import type { Change } from './change.ts';

/**
 * - `committed`: applied, and visible in the state.
 * - `conflict`: not applied; the state includes the conflicting change.
 * - `failed`: refused, or the outcome is unknown even after refreshing the state.
 * - `stopped`: this peer is no longer the leader.
 */
export type Committed = 'committed' | 'conflict' | 'failed' | 'stopped';

interface Host {
  readonly runtime: Pick<Runtime, 'clock' | 'log' | 'timers'>;
  readonly store: MetadataStore;
  readonly state: ClusterState;
}

const TIMEOUT_MS = 5000;
const READ_AGAIN_MS = 200;

export class Commits {
  readonly #host: Host;
  readonly #waiting = new Set<{ readonly revision: Revision; readonly run: () => void }>();
  readonly #inFlight = new Set<(outcome: Committed) => void>();

  constructor(host: Host) {
    this.#host = host;
  }

  /** @param done called once, asynchronously */
  commit(change: Change, done: (outcome: Committed) => void): void {
    this.#inFlight.add(done);
    const finish = (outcome: Committed): void => {
      if (this.#inFlight.delete(done)) done(outcome);
    };
    this.#host.store.commit(change.transaction(), TIMEOUT_MS, (outcome) => {
      switch (outcome.kind) {
        case 'committed':
          this.#log(change, outcome.revision);
          this.#when(outcome.revision, () => finish('committed'));
          break;
        case 'conflict':
          this.#when(outcome.revision, () => finish('conflict'));
          break;
        case 'refused':
          this.#host.runtime.log.write('warn', `a commit is refused: ${outcome.reason}`);
          finish('failed');
          break;
        case 'unknown':
          this.#settle(() => finish('failed'));
          break;
      }
    });
  }

  /** Runs the callbacks whose revision the state has reached. */
  stateChanged(): void {
    const { revision } = this.#host.state;
    for (const waiter of this.#waiting) {
      if (waiter.revision > revision) continue;
      this.#waiting.delete(waiter);
      waiter.run();
    }
  }

  stop(): void {
    const ended = [...this.#inFlight];
    this.#inFlight.clear();
    this.#waiting.clear();
    this.#host.runtime.timers.defer(() => {
      for (const done of ended) done('stopped');
    });
  }

  /** Waits until the state has caught up with a linearizable read. */
  #settle(done: () => void): void {
    this.#host.store.read({ key: METADATA_KEYS.epoch }, (outcome) => {
      if (outcome.kind === 'read') this.#when(outcome.revision, done);
      else this.#host.runtime.timers.after(READ_AGAIN_MS, () => this.#settle(done));
    });
  }

  #when(revision: Revision, run: () => void): void {
    if (this.#host.state.revision >= revision) run();
    else this.#waiting.add({ revision, run });
  }

  #log({ events }: Change, revision: Revision): void {
    for (const { operation, subject, words: message } of events) {
      this.#host.runtime.log.write('info', `${operation}: ${subject}`, {
        words: message,
        revision,
      });
    }
  }
}
