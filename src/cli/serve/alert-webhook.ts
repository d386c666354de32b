/**
 * Posts alerts to a URL as JSON, one at a time, so that a resolution never precedes its alert.
 *
 * Callers do not wait. An alert that still fails after several retries is counted and dropped. The
 * URL may contain a secret, so only the HTTP status or the system error code is logged.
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

  /** @param pausesMs the delay before each retry */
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
    // `fetch` rejects a URL with credentials.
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

  /** @returns the reason, if the last attempt failed too */
  async #deliver(body: string): Promise<string | undefined> {
    let problem = await this.#post(body);
    for (const pauseMs of this.#pausesMs) {
      if (problem === undefined) break;
      // Unreferenced, so that it does not delay the process's exit.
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

/** Avoids the message of `fetch`, which may contain the URL. */
function reasonOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return 'unknown';
  if (thrown.name === 'TimeoutError') return `no response within ${ANSWER_MS} ms`;
  const { cause } = thrown;
  return cause instanceof Error && 'code' in cause ? String(cause.code) : 'request failed';
}
