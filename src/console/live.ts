/**
 * Keeps the console's data fresh.
 *
 * Each API path is polled at its own interval. The change stream brings a poll forward when a
 * record behind that path changes. A hidden page closes the stream, and polls only the status, once
 * a minute. If the peer does not answer, only the status is retried, with backoff.
 */
import { type Answers, type Api, ApiError, type Path } from './api.ts';
import { keysOfChanges } from './changes-stream.ts';
import { PollRest } from './poll-rest.ts';

interface Pace {
  readonly everyMs: number;
  /** The key prefixes of the records behind it. */
  readonly keys: readonly string[];
}

const PACES: Readonly<Record<Path, Pace>> = {
  'v1/status': { everyMs: 2000, keys: ['shards/', 'nodes/', 'tenants/', 'moves/'] },
  'v1/usage': { everyMs: 2000, keys: [] },
  'v1/shards': { everyMs: 3000, keys: ['shards/'] },
  'v1/moves': { everyMs: 2000, keys: ['moves/'] },
  'v1/rollouts': { everyMs: 5000, keys: ['rollouts/'] },
  'v1/tenants': { everyMs: 30_000, keys: ['tenants/'] },
  'v1/advice': { everyMs: 15_000, keys: [] },
  'v1/users': { everyMs: 30_000, keys: ['users/'] },
  'v1/guardrails': { everyMs: 10_000, keys: ['guardrails/'] },
  'v1/tokens': { everyMs: 30_000, keys: ['admin-tokens/'] },
  'v1/events': { everyMs: 30_000, keys: ['events/'] },
  'v1/hotkeys': { everyMs: 3000, keys: [] },
  'v1/slowlog': { everyMs: 3000, keys: [] },
  'v1/objectives': { everyMs: 5000, keys: ['objectives/'] },
};

/** The path that decides whether the peer is reachable. */
const PROBE = 'v1/status';
const HIDDEN_MS = 60_000;
/** The delay of a poll after a change, which limits the rate when changes are frequent. */
const CHANGED_MS = 300;
/** The retry delay of a path that fails while the probe succeeds. */
const FAULT_MS = 10_000;
const RETRY_MS = 1000;
const STREAM_MS = 5000;
const RETRY_MS_MAX = 30_000;

export interface Trouble {
  readonly message: string;
  /** On the clock of `performance.now`. */
  readonly nextTryMs: number;
}

export interface LiveState {
  readonly answers: Partial<Answers>;
  /** Paths that the cluster is too old to have, or that the signed-in user may not read. */
  readonly absent: ReadonlySet<Path>;
  /** Why the data is stale. */
  readonly trouble: Trouble | undefined;
}

export interface LiveListener {
  onState(liveState: LiveState): void;
  /** The token is missing or wrong. */
  onRefused(message: string): void;
  /** The token may read only this tenant, so polling has ended. */
  onRestricted(tenant: string): void;
}

export class Live {
  readonly #api: Api;
  readonly #listener: LiveListener;
  #answers: Partial<Answers> = {};
  readonly #absent = new Set<Path>();
  #wanted: readonly Path[] = [];
  readonly #dueMs = new Map<Path, number>();
  /** The earliest time of each path's next poll, whatever changes. */
  readonly #restedMs = new Map<Path, number>();
  readonly #rests = new Map<Path, PollRest>();
  readonly #asked = new Set<Path>();
  #timer = 0;
  #failures = 0;
  #trouble: Trouble | undefined;
  #stream: AbortController | undefined;
  /** Limits reconnects, since a proxy may end each stream at once. */
  #streamDueMs = 0;
  #isClosed = false;
  readonly #onVisibility = () => this.#appear();

  constructor(api: Api, listener: LiveListener) {
    this.#api = api;
    this.#listener = listener;
    document.addEventListener('visibilitychange', this.#onVisibility);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#stream?.abort();
    document.removeEventListener('visibilitychange', this.#onVisibility);
  }

  /** Sets the paths to poll, in addition to the status. */
  want(paths: readonly Path[]): void {
    this.#wanted = [PROBE, ...paths];
    this.#plan();
  }

  /** Polls everything now, after a change or at the user's request. */
  refresh(): void {
    this.#trouble = undefined;
    this.#dueMs.clear();
    this.#plan();
  }

  get #paths(): readonly Path[] {
    const isKnown = this.#answers[PROBE] !== undefined;
    if (!isKnown || this.#trouble !== undefined || document.hidden) return [PROBE];
    return this.#wanted.filter((path) => !this.#absent.has(path));
  }

  #plan(): void {
    clearTimeout(this.#timer);
    const idle = this.#paths.filter((path) => !this.#asked.has(path));
    if (this.#isClosed || idle.length === 0) return;
    const nextMs = Math.min(...idle.map((path) => this.#dueMs.get(path) ?? 0));
    if (nextMs === Infinity) return;
    this.#timer = window.setTimeout(() => this.#pollDue(), Math.max(0, nextMs - performance.now()));
  }

  #pollDue(): void {
    const nowMs = performance.now();
    for (const path of this.#paths) {
      if (!this.#asked.has(path) && (this.#dueMs.get(path) ?? 0) <= nowMs) void this.#ask(path);
    }
    this.#plan();
  }

  async #ask(path: Path): Promise<void> {
    const askedMs = performance.now();
    this.#asked.add(path);
    this.#dueMs.set(path, Infinity);
    try {
      const answer = await this.#api.read(path);
      if (this.#isClosed) return;
      this.#rest(path, performance.now() - askedMs);
      this.#succeed();
      this.#answers = { ...this.#answers, [path]: answer };
    } catch (error) {
      if (this.#isClosed) return;
      this.#fail(path, error);
    } finally {
      this.#asked.delete(path);
    }
    this.#publish();
    this.#plan();
  }

  /** Keeps an earlier due time: a change during the request may be missing from the response. */
  #rest(path: Path, tookMs: number): void {
    const nowMs = performance.now();
    const rest = this.#rests.get(path) ?? new PollRest();
    this.#rests.set(path, rest);
    const restedMs = nowMs + rest.after(tookMs);
    const everyMs = document.hidden ? HIDDEN_MS : PACES[path].everyMs;
    const dueMs = Math.min(this.#dueMs.get(path) ?? Infinity, nowMs + everyMs);
    this.#restedMs.set(path, restedMs);
    this.#dueMs.set(path, Math.max(dueMs, restedMs));
  }

  #succeed(): void {
    this.#failures = 0;
    if (this.#trouble !== undefined) {
      this.#trouble = undefined;
      this.#dueMs.clear();
      // The peer may have restarted with a newer release.
      this.#absent.clear();
    }
    const isDue = performance.now() >= this.#streamDueMs;
    if (this.#stream === undefined && isDue && !document.hidden) void this.#follow();
  }

  #fail(path: Path, error: unknown): void {
    const { status, message, tenant } =
      error instanceof ApiError ? error : new ApiError(String(error), 0);
    if (status === 401) {
      this.close();
      this.#listener.onRefused(message);
    } else if (tenant !== undefined) {
      this.close();
      this.#listener.onRestricted(tenant);
    } else if (path === PROBE) {
      const waitMs = Math.min(RETRY_MS_MAX, RETRY_MS * 2 ** this.#failures++);
      const nextTryMs = performance.now() + waitMs;
      this.#trouble = { message, nextTryMs };
      this.#dueMs.set(path, nextTryMs);
    } else if (status === 404 || status === 403) {
      this.#absent.add(path);
    } else {
      // Probe now, to find out whether only this path fails.
      this.#dueMs.set(path, performance.now() + FAULT_MS).set(PROBE, 0);
    }
  }

  #publish(): void {
    if (this.#isClosed) return;
    this.#listener.onState({
      answers: this.#answers,
      absent: new Set(this.#absent),
      trouble: this.#trouble,
    });
  }

  #appear(): void {
    if (document.hidden) {
      this.#stream?.abort();
      this.#dueMs.set(PROBE, performance.now() + HIDDEN_MS);
      this.#plan();
    } else {
      this.refresh();
    }
  }

  /** Runs until the stream ends. A later successful poll opens a new one. */
  async #follow(): Promise<void> {
    const stream = new AbortController();
    this.#stream = stream;
    try {
      for await (const key of keysOfChanges(await this.#api.changes(stream.signal))) {
        this.#expedite(key);
      }
    } catch {
      // The polls report any problem with the peer.
    }
    stream.abort();
    this.#stream = undefined;
    this.#streamDueMs = performance.now() + STREAM_MS;
  }

  #expedite(key: string): void {
    const soonMs = performance.now() + CHANGED_MS;
    for (const path of this.#wanted) {
      if (!PACES[path].keys.some((prefix) => key.startsWith(prefix))) continue;
      const restedMs = Math.max(soonMs, this.#restedMs.get(path) ?? 0);
      this.#dueMs.set(path, Math.min(this.#dueMs.get(path) ?? 0, restedMs));
    }
    this.#plan();
  }
}
