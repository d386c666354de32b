/**
 * A node as the witness of others. A promise means: "I will not confirm a fence for you until your
 * lease has expired." A fence means: "I promise this process nothing unless its map has at least
 * this epoch."
 *
 * It uses the plain monotonic clock. A clock that can jump forward would end promises early.
 */
import type { Fence, FencedCall } from '../../model/index.ts';
import { invariant, type Runtime } from '../../base/runtime/index.ts';
import type { WitnessRules } from './rules.ts';

/** Processes that are remembered. The oldest ones were replaced long ago. */
const PROCESSES_MAX = 100_000;

interface Account {
  promisedUntilUs: number;
  fenceEpoch: number;
}

export class Witness {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #rules: WitnessRules;
  /** By boot id. */
  readonly #accounts = new Map<string, Account>();
  #fenceEpochOfAll = 0;
  #isStopped = false;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, rules: WitnessRules) {
    this.#runtime = runtime;
    this.#rules = rules;
  }

  /** @returns whether the promise is given */
  promise(bootId: string, mapEpoch: number, leaseMs: number): boolean {
    const account = this.#accountOf(bootId);
    const fenceEpoch = Math.max(account.fenceEpoch, this.#fenceEpochOfAll);
    if (this.#isStopped || !this.#rules.mayPromise(mapEpoch, fenceEpoch)) return false;
    const untilUs = this.#runtime.clock.monotonicUs() + this.#rules.keptMs(leaseMs) * 1000;
    account.promisedUntilUs = Math.max(account.promisedUntilUs, untilUs);
    return true;
  }

  /** @param done called once the promises given to these processes so far have expired */
  fence(fences: readonly Fence[], done: (confirmed: FencedCall['fences']) => void): void {
    let untilUs = 0;
    for (const { bootId, epoch } of fences) {
      const account = this.#accountOf(bootId);
      account.fenceEpoch = Math.max(account.fenceEpoch, epoch);
      untilUs = Math.max(untilUs, account.promisedUntilUs);
    }
    this.#waitUntil(untilUs, () => {
      const nowUs = this.#runtime.clock.monotonicUs();
      invariant(nowUs >= untilUs, 'a fence is confirmed before the last promise has expired');
      done(fences.map((fence) => this.#confirmationOf(fence)));
    });
  }

  /** After a restore: also fences the processes that the restored cluster does not know. */
  fenceAll(epoch: number): void {
    this.#fenceEpochOfAll = epoch;
  }

  /** The leader relies on this once the node has announced its shutdown. */
  stop(): void {
    this.#isStopped = true;
  }

  #confirmationOf(fence: Fence): FencedCall['fences'][number] {
    const { promisedUntilUs } = this.#accountOf(fence.bootId);
    if (promisedUntilUs === 0) return fence;
    const sinceUs = this.#runtime.clock.monotonicUs() - promisedUntilUs;
    return { ...fence, expiredMs: Math.max(0, Math.floor(sinceUs / 1000)) };
  }

  #waitUntil(untilUs: number, done: () => void): void {
    const leftUs = untilUs - this.#runtime.clock.monotonicUs();
    if (leftUs <= 0) done();
    else this.#runtime.timers.after(Math.ceil(leftUs / 1000), () => this.#waitUntil(untilUs, done));
  }

  #accountOf(bootId: string): Account {
    let account = this.#accounts.get(bootId);
    if (account === undefined) {
      account = { promisedUntilUs: 0, fenceEpoch: 0 };
      this.#accounts.set(bootId, account);
      const [oldest] = this.#accounts.keys();
      if (this.#accounts.size > PROCESSES_MAX) this.#accounts.delete(oldest);
    }
    return account;
  }
}
