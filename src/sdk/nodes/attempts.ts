/**
 * Retries and hedges a call within its timeout.
 *
 * - A command that was temporarily refused or never sent is retried. One that may have been
 *   executed is retried only if it is a read.
 * - With hedging, a slow read is also sent to a replica, and the first reply wins.
 * - Both add load, so both have a budget. Waiting for a failover is exempt.
 * - A hot key may be served from a recent reply or by a replica: see `hot-reads.ts`.
 */
import type { CachectlError } from '../../model/errors.ts';
import type { Reply } from '../../base/resp/index.ts';
import { boottimeUs, type ClientRuntime, type Timer } from '../../base/runtime/index.ts';
import { Budget } from './budget.ts';
import type { Argument } from './call.ts';
import { Latencies } from './latencies.ts';
import type { HotReads } from './hot-reads.ts';
import type { Chance, Router } from './router.ts';

export interface Question {
  readonly key: Argument;
  readonly args: readonly Argument[];
  readonly timeoutMs: number;
  /** Whether it is read-only, and so safe to execute twice. */
  readonly isRead: boolean;
}

interface Pause {
  readonly timer: Timer;
  readonly reject: () => void;
}

const ATTEMPTS_MAX = 4;
/** Limit for calls that wait for a failover. */
const WAITING_MAX = 10_000;
const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 200;
const RETRY_SHARE = 0.1;
const HEDGE_SHARE = 0.05;
const SAVED_MAX = 20;

export class Attempts {
  readonly #runtime: ClientRuntime;
  readonly #router: Router;
  readonly #hedges: boolean;
  readonly #retryBudget = new Budget(RETRY_SHARE, SAVED_MAX);
  readonly #hedgeBudget = new Budget(HEDGE_SHARE, 1);
  readonly #latencies = new Latencies();
  readonly #pauses = new Set<Pause>();
  retries = 0;
  /** Retries that waited for a failover. */
  takeovers = 0;
  hedges = 0;

  constructor(runtime: ClientRuntime, router: Router, hedges: boolean) {
    this.#runtime = runtime;
    this.#router = router;
    this.#hedges = hedges;
  }

  /** Calls exactly one callback. `isCopy` means that the reply is not directly from the primary. */
  call(
    question: Question,
    resolve: (reply: Reply, isCopy: boolean) => void,
    reject: (error: CachectlError) => void,
  ): void {
    const { hot } = this.#router;
    const { key, args, isRead } = question;
    if (hot === undefined) {
      this.#callPrimary(question, resolve, reject);
    } else if (args[0] === 'GET' || args[0] === 'LEASE.GET') {
      if (hot.isHot(key)) this.#readHot(hot, question, resolve, reject);
      else this.#callPrimary(question, resolve, reject);
    } else if (isRead) {
      this.#callPrimary(question, resolve, reject);
    } else {
      hot.wrote(key);
      const onReply = (reply: Reply, isCopy: boolean): void => {
        hot.wrote(key);
        resolve(reply, isCopy);
      };
      this.#callPrimary(question, onReply, reject);
    }
  }

  #readHot(
    hot: HotReads,
    question: Question,
    resolve: (reply: Reply, isCopy: boolean) => void,
    reject: (error: CachectlError) => void,
  ): void {
    const { key, args, timeoutMs, isRead } = question;
    const known = hot.answer(args);
    if (known !== undefined) {
      resolve(known, true);
      return;
    }
    const askedUs = this.#runtime.clock.monotonicUs();
    const agesFromUs = boottimeUs(this.#runtime.clock);
    const take = (reply: Reply, isCopy: boolean): void => {
      hot.learn(args, reply, agesFromUs);
      if (isCopy) hot.count++;
      resolve(reply, isCopy);
    };
    // Leave time to fall back to the primary. Only the primary handles fill leases.
    const isAsked =
      isRead &&
      this.#router.callReplica(
        'bounded',
        key,
        args,
        timeoutMs / 2,
        (reply) => take(reply, true),
        () => {
          hot.isBehind();
          const tookMs = (this.#runtime.clock.monotonicUs() - askedUs) / 1000;
          this.#callPrimary({ ...question, timeoutMs: timeoutMs - tookMs }, take, reject);
        },
      );
    if (!isAsked) this.#callPrimary(question, take, reject);
  }

  #callPrimary(
    question: Question,
    resolve: (reply: Reply, isCopy: boolean) => void,
    reject: (error: CachectlError) => void,
  ): void {
    this.#retryBudget.earn();
    if (!this.#hedges || !question.isRead) {
      const deadlineMs = this.#nowMs() + question.timeoutMs;
      this.#attempt(question, deadlineMs, 1, (reply) => resolve(reply, false), reject);
      return;
    }
    this.#hedgeBudget.earn();
    this.#callHedged(question, resolve, reject);
  }

  /** Fails the calls that are waiting to be retried. */
  close(): void {
    for (const { timer, reject } of this.#pauses) {
      timer.cancel();
      reject();
    }
    this.#pauses.clear();
  }

  #attempt(
    question: Question,
    deadlineMs: number,
    number: number,
    resolve: (reply: Reply) => void,
    reject: (error: CachectlError) => void,
  ): void {
    const { key, args, isRead } = question;
    const leftMs = Math.max(0, deadlineMs - this.#nowMs());
    this.#router.call(key, args, leftMs, resolve, (error, chance) => {
      const pauseMs = this.#pauseMs(number);
      const isInTime = this.#nowMs() + pauseMs < deadlineMs;
      if (!isInTime || !this.#mayTryAgain(chance, isRead, number)) {
        reject(error);
        return;
      }
      this.retries++;
      if (chance === 'takeover') this.takeovers++;
      const timer = this.#runtime.timers.after(pauseMs, () => {
        this.#pauses.delete(pause);
        this.#attempt(question, deadlineMs, number + 1, resolve, reject);
      });
      const pause: Pause = { timer, reject: () => reject(error) };
      this.#pauses.add(pause);
    });
  }

  #mayTryAgain(chance: Chance, isRead: boolean, attempt: number): boolean {
    if (chance === 'takeover') return this.#pauses.size < WAITING_MAX;
    const isWorthIt = chance === 'untouched' || (chance === 'unknown' && isRead);
    return isWorthIt && attempt < ATTEMPTS_MAX && this.#retryBudget.take();
  }

  #callHedged(
    question: Question,
    resolve: (reply: Reply, isCopy: boolean) => void,
    reject: (error: CachectlError) => void,
  ): void {
    const startedMs = this.#nowMs();
    const deadlineMs = startedMs + question.timeoutMs;
    let isOver = false;
    const answer = (reply: Reply, isCopy: boolean): void => {
      if (isOver) return;
      isOver = true;
      hedge?.cancel();
      resolve(reply, isCopy);
    };
    const afterMs = this.#latencies.p95Ms;
    const hedge =
      afterMs === undefined
        ? undefined
        : this.#runtime.timers.after(afterMs, () => {
            if (isOver || !this.#hedgeBudget.take()) return;
            const leftMs = deadlineMs - this.#nowMs();
            const { key, args } = question;
            // If the replica fails, the primary may still reply.
            const onCopy = (reply: Reply): void => answer(reply, true);
            if (this.#router.callReplica('replica', key, args, leftMs, onCopy, () => {}))
              this.hedges++;
          });
    const onReply = (reply: Reply): void => {
      this.#latencies.add(this.#nowMs() - startedMs);
      answer(reply, false);
    };
    this.#attempt(question, deadlineMs, 1, onReply, (error) => {
      if (isOver) return;
      isOver = true;
      hedge?.cancel();
      reject(error);
    });
  }

  /** Exponential backoff with jitter, so that clients do not retry together. */
  #pauseMs(attempt: number): number {
    const spanMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 4 ** attempt);
    return PAUSE_MS_MIN + (this.#runtime.random.uint32() % spanMs);
  }

  #nowMs(): number {
    return this.#runtime.clock.monotonicUs() / 1000;
  }
}
