/**
 * The sessions of one traffic group, each a hash with a TTL that every write renews.
 *
 * A session is lost when a call finds it missing, although a write of it was acknowledged before the
 * call began and its TTL has not run out. Each loss counts once.
 */
import type { Ask } from './plain-client.ts';
import type { CallOutcome } from './recorder.ts';

/** Clocks drift, so a session that is missing in the last part of its TTL has just expired. */
const SURE_PART_OF_TTL = 0.99;

export class Sessions {
  readonly #ttlMs: number;
  readonly #nowUs: () => number;
  readonly #onLost: () => void;
  /** By key: the time in which the session must exist. */
  readonly #stored = new Map<string, { readonly fromUs: number; readonly untilUs: number }>();

  /** @param ttlMs 0: sessions do not expire */
  constructor(ttlMs: number, nowUs: () => number, onLost: () => void) {
    this.#ttlMs = ttlMs;
    this.#nowUs = nowUs;
    this.#onLost = onLost;
  }

  read(ask: Ask, key: string, end: (outcome: CallOutcome) => void): void {
    const sentUs = this.#nowUs();
    ask(
      ['HGETALL', key],
      (fields) => {
        const isMissing = Array.isArray(fields) && fields.length === 0;
        if (isMissing) this.#foundMissing(key, sentUs);
        end(isMissing ? 'missed' : 'hit');
      },
      end,
    );
  }

  write(ask: Ask, key: string, data: string, end: (outcome: CallOutcome) => void): void {
    const sentUs = this.#nowUs();
    const ttlUs = this.#ttlMs === 0 ? Infinity : this.#ttlMs * 1000 * SURE_PART_OF_TTL;
    const stored = (): void => {
      this.#stored.set(key, { fromUs: this.#nowUs(), untilUs: sentUs + ttlUs });
      end('written');
    };
    ask(
      ['HSET', key, 'user', key, 'seen', String(sentUs), 'data', data],
      (newFields) => {
        if (newFields !== 0) this.#foundMissing(key, sentUs);
        if (this.#ttlMs === 0) {
          stored();
          return;
        }
        const expire = ['PEXPIRE', key, String(this.#ttlMs)];
        // It may have expired between the two commands.
        ask(expire, (found) => (found === 1 ? stored() : end('written')), end);
      },
      end,
    );
  }

  #foundMissing(key: string, sentUs: number): void {
    const known = this.#stored.get(key);
    if (known === undefined || sentUs < known.fromUs) return;
    this.#stored.delete(key);
    if (this.#nowUs() < known.untilUs) this.#onLost();
  }
}
