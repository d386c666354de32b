/**
 * Posts alerts to a URL as JSON, one after another, so that an end never comes before its begin.
 *
 * Nobody waits for it. What the URL does not take after several tries is counted and given up. A
 * part of the URL may be secret, so no more than its status or the system's error is ever told.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Alert, AlertSink } from '../../meta/index.ts';
import type { Log } from '../../base/runtime/index.ts';

const WAITING_MAX = 100;
const ANSWER_MS = 5000;
const PAUSES_MS: readonly number[] = [1000, 5000, 15_000];

export class AlertWebhook implements AlertSink {
  delivered = 0;
  lost = 0;
  readonly #url: URL;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #log: Pick<Log, 'write'>;
  readonly #pausesMs: readonly number[];
  readonly #waiting: Alert[] = [];
  #isSending = false;

  /** @param pausesMs before each try but the first */
  constructor(url: URL, log: Pick<Log, 'write'>, pausesMs = PAUSES_MS) {
    this.#url = new URL(url);
    this.#log = log;
    this.#pausesMs = pausesMs;
    const { username, password } = url;
    const caller = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
    const authorization = `Basic ${Buffer.from(caller).toString('base64')}`;
    this.#headers = {
      'content-type': 'application/json',
      ...(caller === ':' ? {} : { authorization }),
    };
    // `fetch` takes no URL that has them.
    this.#url.username = this.#url.password = '';
  }

  send(alert: Alert): void {
    if (this.#waiting.length >= WAITING_MAX) {
      this.#lose(alert, `the queue is full (${WAITING_MAX} alerts)`);
      return;
    }
    this.#waiting.push(alert);
    if (!this.#isSending) void this.#sendAll();
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    for (;;) {
      const alert = this.#waiting.shift();
      if (alert === undefined) break;
      const problem = await this.#deliver(JSON.stringify(alert));
      if (problem === undefined) this.delivered++;
      else this.#lose(alert, problem);
    }
    this.#isSending = false;
  }

  /** @returns why it was not taken, after the last try */
  async #deliver(body: string): Promise<string | undefined> {
    let problem = await this.#post(body);
    for (const pauseMs of this.#pausesMs) {
      if (problem === undefined) break;
      // A process that ends does not wait for it.
      await pause(pauseMs, undefined, { ref: false });
      problem = await this.#post(body);
    }
    return problem;
  }

  async #post(body: string): Promise<string | undefined> {
    try {
      const response = await fetch(this.#url, {
        method: 'POST',
        headers: this.#headers,
        body,
        redirect: 'manual',
        signal: AbortSignal.timeout(ANSWER_MS),
      });
      await response.body?.cancel();
      return response.ok ? undefined : `HTTP status ${response.status}`;
    } catch (thrown) {
      return reasonOf(thrown);
    }
  }

  #lose({ tenant, kind }: Alert, reason: string): void {
    this.lost++;
    this.#log.write('warn', 'failed to deliver an alert to the webhook', { tenant, kind, reason });
  }
}

/** Messages of `fetch` may have the URL in them. */
function reasonOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return 'unknown';
  if (thrown.name === 'TimeoutError') return `no response within ${ANSWER_MS} ms`;
  const { cause } = thrown;
  return cause instanceof Error && 'code' in cause ? String(cause.code) : 'request failed';
}
