/**
 * The TTL guardrails of a namespace, applied at two points:
 *
 * - `spread`: when a client sets an expiry time, it may be moved earlier. Only then, or a key that
 *   keeps its TTL through many writes would lose a little with each.
 * - `kept`: after any write, the key gets the default TTL if it has none, capped at the maximum.
 */
import { formatDuration, limitIn, type GuardrailSettings } from '../../../model/index.ts';
import { ExpirySeconds } from './expiry-seconds.ts';
import type { GuardedClient } from './guarded.ts';
import { CountedRule, type Violation } from './counted-rule.ts';

type Limit = CountedRule<number> | undefined;

/** The client and command that set an expiry time or write the key. */
export interface Writer {
  readonly session: GuardedClient;
  readonly command: string;
  readonly key?: Uint8Array | undefined;
}

export class DeadlineRules {
  readonly #most: Limit;
  readonly #usual: Limit;
  readonly #jitter: Limit;
  readonly #crowd: Limit;
  readonly #seconds: ExpirySeconds | undefined;
  readonly #random: () => number;

  private constructor(settings: GuardrailSettings, random: () => number) {
    const limit = (name: Parameters<typeof limitIn>[1]): Limit => {
      const rule = limitIn(settings, name);
      return rule && new CountedRule(rule);
    };
    this.#most = limit('max-ttl');
    this.#usual = limit('default-ttl');
    this.#jitter = limit('ttl-jitter');
    this.#crowd = limit('max-expiring');
    this.#seconds = this.#crowd && new ExpirySeconds(this.#crowd.value, random);
    this.#random = random;
  }

  /**
   * Undefined if no rule concerns TTLs.
   *
   * @param random an integer in [0, 2^32)
   */
  static of(settings: GuardrailSettings, random: () => number): DeadlineRules | undefined {
    const rules = new DeadlineRules(settings, random);
    return rules.all().length === 0 ? undefined : rules;
  }

  all(): Array<CountedRule<unknown>> {
    const rules = [this.#most, this.#usual, this.#jitter, this.#crowd];
    return rules.filter((rule) => rule !== undefined);
  }

  /** Whether every key must expire, so that a TTL cannot be removed. */
  get endsAll(): boolean {
    return this.#usual?.mode === 'enforce';
  }

  /** Adjusts a client's expiry time. It is never made later, nor moved into the past. */
  spread(deadlineMs: number, nowMs: number, writer: Writer): number {
    const most = this.#most;
    const willBeCut = most?.mode === 'enforce' && deadlineMs - nowMs > most.value;
    return willBeCut ? deadlineMs : this.#spread(deadlineMs, nowMs, writer);
  }

  /** The expiry time for a key that was written with `deadlineMs`; 0: none. */
  kept(deadlineMs: number, nowMs: number, writer: Writer): number {
    const [most, usual] = [this.#most, this.#usual];
    let wanted = deadlineMs;
    if (wanted === 0 && usual !== undefined && usual.violated(() => violation(nowMs, writer))) {
      wanted = nowMs + usual.value;
    }
    const isTooLate = most !== undefined && (wanted === 0 || wanted - nowMs > most.value);
    if (isTooLate) {
      const found = wanted === 0 ? 'no TTL' : `a TTL of ${formatDuration(wanted - nowMs)}`;
      if (most.violated(() => violation(nowMs, writer, found))) wanted = nowMs + most.value;
    }
    return wanted === deadlineMs ? deadlineMs : this.#spread(wanted, nowMs, writer);
  }

  #spread(deadlineMs: number, nowMs: number, writer: Writer): number {
    const [jitter, crowd, seconds] = [this.#jitter, this.#crowd, this.#seconds];
    let wanted = deadlineMs;
    if (wanted <= nowMs) return wanted;
    if (jitter?.violated(() => violation(nowMs, writer)) === true) {
      wanted -= Math.floor((wanted - nowMs) * jitter.value * (this.#random() / 2 ** 32));
    }
    if (crowd === undefined || seconds === undefined) return wanted;
    const isFull = seconds.isFull(wanted);
    const found = `more than ${crowd.value} keys in that second`;
    if (isFull && crowd.violated(() => violation(nowMs, writer, found))) {
      wanted = seconds.earlier(wanted, nowMs);
    }
    seconds.add(wanted);
    return wanted;
  }
}

function violation(nowMs: number, { session, command, key }: Writer, found?: string): Violation {
  return { nowMs, client: session, command, key, found };
}
