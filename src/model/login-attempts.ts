/**
 * Throttles password guessing: after several failed logins from an address, replies to its logins
 * are delayed. Successful ones are delayed too, or a parallel guesser could treat any delay as a
 * failure. Users who have logged in from that address before are exempt. There is no lockout.
 */
import type { Runtime } from '../base/runtime/index.ts';

/** Failures allowed without a delay. The allowance refills by one per second. */
const FREE_MAX = 10;
const REFILL_US = 1_000_000;
/** Shorter than clients' connect timeouts. */
const DELAY_MS_MAX = 3000;
/** The size of each map. The least recently used entries are evicted. */
const REMEMBERED_MAX = 10_000;

interface Attempts {
  /** Failed logins that the refill has not yet offset. */
  readonly count: number;
  readonly atUs: number;
}

export class LoginAttempts {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #delayMsMax: number;
  readonly #wrong = new Map<string, Attempts>();
  /** Pairs of network and user with a successful login. */
  readonly #familiar = new Map<string, true>();

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, delayMsMax = DELAY_MS_MAX) {
    this.#runtime = runtime;
    this.#delayMsMax = delayMsMax;
  }

  /** Records a login attempt, and calls `answer` immediately or after the delay. */
  tried(host: string, user: string, isRight: boolean, answer: () => void): void {
    const network = networkOf(host);
    const delayMs = this.#delayMs(network, user, isRight);
    if (delayMs === 0) answer();
    else this.#runtime.timers.after(delayMs, answer);
  }

  #delayMs(network: string, user: string, isRight: boolean): number {
    const pair = `${network} ${user}`;
    const isFamiliar = isRight && this.#familiar.has(pair);
    if (isRight) remember(this.#familiar, pair, true);
    const attempts = this.#wrong.get(network);
    if (isFamiliar || (isRight && attempts === undefined)) return 0;
    const nowUs = this.#runtime.clock.monotonicUs();
    const { count, atUs } = attempts ?? { count: 0, atUs: nowUs };
    const owed = Math.max(0, count - (nowUs - atUs) / REFILL_US) + 1;
    if (!isRight) remember(this.#wrong, network, { count: owed, atUs: nowUs });
    const delayMs = ((owed - FREE_MAX) * REFILL_US) / 1000;
    return Math.ceil(Math.min(this.#delayMsMax, Math.max(0, delayMs)));
  }
}

function remember<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.delete(key);
  map.set(key, value);
  const [oldest] = map.keys();
  if (map.size > REMEMBERED_MAX) map.delete(oldest);
}

/** Groups IPv6 addresses by /64, since one client usually controls the whole prefix. */
function networkOf(host: string): string {
  return host.includes(':') ? host.split(':').slice(0, 4).join(':') : host;
}
