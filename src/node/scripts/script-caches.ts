/** The script caches of all tenants, and their common limit. */
import { latin1 } from '../exec/call.ts';
import type { ScriptsHost } from './node-host.ts';
import { ScriptCache, SHA_LENGTH, type Script, type Source } from './script-cache.ts';

/** Above this the largest cache is dropped, and its clients resend. */
const BYTES_MAX = 128 * 1024 * 1024;

/** Keeps the compiled forms of scripts. */
export interface CacheObserver {
  forgot(tenant: number, script: Script): void;
  flushed(tenant: number): void;
}

export class ScriptCaches {
  readonly #node: ScriptsHost;
  readonly #observer: CacheObserver;
  /** By tenant number, which unlike the name is never reused. */
  readonly #caches = new Map<number, ScriptCache>();
  /** By context: the scripts that a suspended transaction sees, once others have added or evicted some. */
  readonly #views = new WeakMap<object, Map<string, Script>>();

  constructor(node: ScriptsHost, observer: CacheObserver) {
    this.#node = node;
    this.#observer = observer;
  }

  countOf(tenant: number): number {
    return this.#caches.get(tenant)?.count ?? 0;
  }

  /** Finds a script by its SHA1. */
  find(tenant: number, bytes: Uint8Array, start: number, end: number): Script | undefined {
    const view = this.#view();
    if (view === undefined) return this.#caches.get(tenant)?.find(bytes, start, end);
    return end - start === SHA_LENGTH
      ? view.get(latin1(bytes, start, end).toLowerCase())
      : undefined;
  }

  /** Finds a recently used script by its text. The caller uses `add` if there is none. */
  findRecent(tenant: number, bytes: Uint8Array, start: number, end: number): Script | undefined {
    return this.#view() === undefined ? this.of(tenant).findRecent(bytes, start, end) : undefined;
  }

  #view(): Map<string, Script> | undefined {
    const { atomic } = this.#node;
    return atomic.hasParts ? this.#views.get(atomic) : undefined;
  }

  of(tenant: number): ScriptCache {
    let cache = this.#caches.get(tenant);
    if (cache === undefined) {
      cache = new ScriptCache((script) => this.#observer.forgot(tenant, script));
      this.#caches.set(tenant, cache);
    }
    return cache;
  }

  /** Finds or caches the script. */
  add(tenant: number, source: Source): Script {
    const cache = this.of(tenant);
    const bytesBefore = cache.bytes;
    this.#keepForTransactions(tenant);
    const script = cache.of(source);
    this.#view()?.set(script.sha, script);
    if (cache.bytes > bytesBefore) this.#limit();
    return script;
  }

  #keepForTransactions(tenant: number): void {
    for (const context of this.#node.suspensions.transactionsOf(tenant)) {
      if (context !== this.#node.atomic && !this.#views.has(context))
        this.#views.set(context, this.of(tenant).copy());
    }
  }

  #limit(): void {
    let [bytes, largest, largestBytes] = [0, 0, 0];
    for (const [tenant, cache] of this.#caches) {
      bytes += cache.bytes;
      if (cache.bytes > largestBytes) [largest, largestBytes] = [tenant, cache.bytes];
    }
    if (bytes <= BYTES_MAX) return;
    this.#node.runtime.log.write('warn', 'script caches exceed 128 MiB: the largest is dropped');
    this.#keepForTransactions(largest);
    this.drop(largest);
  }

  /** Drops a script that does not compile. */
  forget(tenant: number, script: Script): void {
    this.#view()?.delete(script.sha);
    this.#caches.get(tenant)?.forget(script);
  }

  /** `SCRIPT FLUSH`. A transaction leaves the scripts that it cannot see: they were loaded after it. */
  flush(tenant: number): void {
    this.#keepForTransactions(tenant);
    const view = this.#view();
    if (view === undefined) this.drop(tenant);
    else for (const script of view.values()) this.forget(tenant, script);
  }

  drop(tenant: number): void {
    this.#caches.delete(tenant);
    this.#observer.flushed(tenant);
  }

  clear(): void {
    this.#caches.clear();
  }
}
