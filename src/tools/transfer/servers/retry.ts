/** Which errors are retried, and for how long. */
import { CachectlError } from '../../../model/index.ts';
import type { ReplyError } from '../../../base/resp/index.ts';
import type { ClientRuntime } from '../../../base/runtime/index.ts';
import { LOST, SILENT } from './link.ts';

const TRANSIENT: ReadonlySet<string> = new Set([
  ...[LOST, 'MOVED', 'ASK', 'TRYAGAIN', 'CLUSTERDOWN', 'MASTERDOWN', 'LOADING', 'BUSY'],
  ...['QUOTA', 'OVERLOADED', 'NOREPLICAS', 'OOM'],
]);
const DENIED: ReadonlySet<string> = new Set(['NOAUTH', 'WRONGPASS', 'NOPERM', 'DENIED']);
/** These concern the server, not the key of the request. */
const FATAL: ReadonlySet<string> = new Set([...DENIED, 'READONLY', 'MISCONF']);
/** A node's share of a tenant's memory quota is raised within this time. */
const OOM_MS = 3000;
const PAUSE_MS_MAX = 250;

export function sleep({ timers }: ClientRuntime, delayMs: number): Promise<void> {
  return new Promise((resolve) => timers.after(delayMs, resolve));
}

/** Whether a node may have failed, with writes that it had acknowledged. */
export function isOutage({ code, text }: ReplyError): boolean {
  return code === LOST || code === 'CLUSTERDOWN' || text.includes('outcome unknown');
}

export function isTransient(reply: ReplyError): boolean {
  return (
    TRANSIENT.has(reply.code) || isOutage(reply) || reply.text.startsWith('GUARD max-pipeline')
  );
}

/** Whether the server lacks the command, or has disabled it. */
export const isUnavailableCommand = ({ text }: ReplyError): boolean =>
  /^ERR unknown (?:sub)?command|^GUARD denied/i.test(text);

/** Whether a tenant's rate quota has refused the request. */
export const isOverRate = ({ text }: ReplyError): boolean =>
  /^QUOTA (?:ops|bandwidth|cpu) /.test(text);

export const isFatal = ({ code }: ReplyError): boolean => FATAL.has(code);

/** @param name the server, such as `the source 10.0.0.5:6379` */
export function errorOf(name: string, { code, text }: ReplyError): CachectlError {
  if (code === LOST) {
    const ifBusy = text.includes(SILENT) ? ' If it is only busy, raise --timeout.' : '';
    return new CachectlError('ERR_CACHECTL_CONNECT', `${name}: ${text.slice(LOST.length + 1)}`, {
      hint: `Check the address, that the server is running, and whether it uses TLS.${ifBusy}`,
    });
  }
  if (code === 'OOM') {
    return new CachectlError('ERR_CACHECTL_SERVER', `${name} is full: ${text}`, {
      hint: 'Raise its memory limit or quota, and run the command again.',
    });
  }
  if (text.startsWith('QUOTA connections')) {
    return new CachectlError('ERR_CACHECTL_SERVER', `${name}: ${text}`, {
      hint: 'A transfer needs one connection to each node, and two to follow changes. Raise the quota with `cachectl tenant update --max-connections`.',
    });
  }
  if (code === 'NOPERM') {
    return new CachectlError('ERR_CACHECTL_AUTH', `${name}: ${text}`, {
      hint: 'Change the ACL rules of this user: it needs this command, and all keys (~*).',
    });
  }
  const kind = DENIED.has(code) ? 'ERR_CACHECTL_AUTH' : 'ERR_CACHECTL_SERVER';
  return new CachectlError(kind, `${name}: ${text}`);
}

/** The retry state of one operation, with exponential backoff. */
export class Retry {
  readonly #runtime: ClientRuntime;
  readonly #name: string;
  readonly #limitMs: number;
  #failures = 0;
  #sinceUs = 0;

  /** @param limitMs how long attempts may fail without any progress */
  constructor(runtime: ClientRuntime, name: string, limitMs: number) {
    this.#runtime = runtime;
    this.#name = name;
    this.#limitMs = limitMs;
  }

  progressed(): void {
    this.#failures = 0;
  }

  /**
   * Waits before the next attempt. Throws if the error is permanent, or the time limit has passed.
   */
  async after(error: ReplyError): Promise<void> {
    const nowUs = this.#runtime.clock.monotonicUs();
    if (this.#failures++ === 0) this.#sinceUs = nowUs;
    // A transfer yields to the application, so it waits for as long as that uses the whole rate.
    if (isOverRate(error)) this.#sinceUs = nowUs;
    const limitMs = error.code === 'OOM' ? Math.min(OOM_MS, this.#limitMs) : this.#limitMs;
    if (!isTransient(error) || nowUs - this.#sinceUs >= limitMs * 1000) {
      throw errorOf(this.#name, error);
    }
    const askedMs = Number(/retry-after-ms=(\d+)/.exec(error.text)?.[1] ?? 0);
    await sleep(this.#runtime, Math.max(askedMs, Math.min(2 ** this.#failures, PAUSE_MS_MAX)));
  }
}
