/**
 * Limits the rate of new connections to a namespace on this node. Established connections are not
 * affected, so a reconnect storm disconnects no other client.
 */
import { limitIn, type GuardrailSettings } from '../../../model/index.ts';
import { TokenBucket } from '../token-bucket.ts';
import type { GuardedClient } from './guarded.ts';
import { CountedRule } from './counted-rule.ts';
import { refusalText } from './request-rules.ts';

export class ArrivalRule {
  readonly rule: CountedRule<number>;
  readonly #allowed: TokenBucket;
  /** Connections older than the rule are exempt. */
  readonly #sinceMs: number;

  private constructor(rule: CountedRule<number>, nowUs: number, nowMs: number) {
    this.rule = rule;
    this.#sinceMs = nowMs;
    // The burst is one second's worth: a starting service opens a whole pool at once.
    this.#allowed = new TokenBucket(rule.value, nowUs, rule.value);
  }

  /** Undefined if there is no such limit. */
  static of(settings: GuardrailSettings, nowUs: number, nowMs: number): ArrivalRule | undefined {
    const rule = limitIn(settings, 'max-new-connections');
    return rule && new ArrivalRule(new CountedRule(rule), nowUs, nowMs);
  }

  /** @returns the error if the client must be refused now */
  refusal(client: GuardedClient, nowUs: number, nowMs: number): string | undefined {
    if (client.connectedAtMs <= this.#sinceMs || this.#allowed.take(nowUs)) return undefined;
    const { rule } = this;
    if (!rule.violated(() => ({ nowMs, client, command: 'connect' }))) return undefined;
    const message = `the limit is ${rule.value} new connections per second; retry-after-ms=${this.#allowed.waitMs()}`;
    return refusalText(rule.name, message);
  }
}
