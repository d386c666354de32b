/**
 * Makes nondeterministic globals throw during a simulation: clocks, timers, randomness, the
 * network, and anything that depends on the garbage collector. Otherwise their use would show only
 * much later, as a run that cannot be replayed from its seed.
 */
import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';

/** Thrown by a banned global; names the part of `Runtime` to use instead. */
export class SeamViolation extends Error {
  override readonly name = 'SeamViolation';

  constructor(what: string, instead: string) {
    super(`${what} was used in a simulation: ${instead}`);
  }
}

const CLOCK = 'take the time from Runtime.clock';
const TIMERS = 'use Runtime.timers';
const RANDOM = 'use Runtime.random';
const NETWORK = 'use Runtime.network';
const GARBAGE = 'it depends on the garbage collector, so runs would not be reproducible';

/** Functions and constructors, by owner. */
const BANNED: ReadonlyArray<
  readonly [owner: object, prefix: string, instead: string, names: string[]]
> = [
  [globalThis, '', CLOCK, ['Date']],
  [performance, 'performance.', CLOCK, ['now', 'mark', 'measure']],
  [process, 'process.', CLOCK, ['hrtime', 'uptime', 'memoryUsage', 'cpuUsage']],
  [process, 'process.', TIMERS, ['nextTick']],
  [globalThis, '', TIMERS, ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask']],
  [Math, 'Math.', RANDOM, ['random']],
  [globalThis.crypto, 'crypto.', RANDOM, ['getRandomValues', 'randomUUID']],
  [nodeCrypto, 'crypto.', RANDOM, ['randomBytes', 'randomInt', 'randomFillSync', 'randomUUID']],
  [nodeCrypto, 'crypto.', RANDOM, ['randomFill', 'generateKeyPairSync', 'generateKeySync']],
  [globalThis, '', NETWORK, ['fetch', 'WebSocket']],
  [globalThis, '', GARBAGE, ['WeakRef', 'FinalizationRegistry']],
];

let isBanned = false;

/**
 * Runs `body` with the banned globals replaced, and always restores them afterwards. May be nested.
 * `body` must be synchronous: nothing else may run meanwhile.
 */
export function withBannedGlobals<T>(body: () => T): T {
  if (isBanned) return body();
  const restore = ban();
  try {
    return body();
  } finally {
    restore();
  }
}

/** Serializes the asynchronous bodies. */
let last: Promise<unknown> = Promise.resolve();

/** Lifts the ban while it awaits `wait`, which may let the event loop turn. */
type Unbanned = (wait: () => Promise<void>) => Promise<void>;

/** Like `withBannedGlobals`, for an async body. It may await only microtasks and `unbanned`. */
export function withBannedGlobalsAsync<T>(body: (unbanned: Unbanned) => Promise<T>): Promise<T> {
  const run = async (): Promise<T> => {
    let restore = ban();
    try {
      return await body(async (wait) => {
        restore();
        await wait().finally(() => (restore = ban()));
      });
    } finally {
      restore();
    }
  };
  return exclusively(run);
}

/** Starts `run` once all earlier runs that replace globals have ended. */
export function exclusively<T>(run: () => Promise<T>): Promise<T> {
  const result = last.then(run);
  last = result.catch(() => {});
  return result;
}

/** @returns a function that restores the globals */
function ban(): () => void {
  const restores: Array<() => void> = [];
  isBanned = true;
  for (const [owner, prefix, instead, names] of BANNED) {
    for (const name of names) restores.push(replace(owner, name, thrower(prefix + name, instead)));
  }
  syncBuiltinESMExports();
  return () => {
    for (const restore of restores.toReversed()) restore();
    syncBuiltinESMExports();
    isBanned = false;
  };
}

/** Throws on a call, on construction and on property access (`Date.now`). */
function thrower(what: string, instead: string): unknown {
  const refuse = (): never => {
    throw new SeamViolation(what, instead);
  };
  return new Proxy(function banned() {}, { apply: refuse, construct: refuse, get: refuse });
}

function replace(owner: object, name: string, value: unknown): () => void {
  const own = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () => {
    if (own === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, own);
  };
}
