/**
 * Batches the loads of a multi-key read. It waits until the cache has replied for all keys, then
 * loads the missing ones in one call. Keys that another client was loading but did not store are
 * loaded in a later call.
 */
import { withResolvers } from '../promises.ts';
import { refuse } from '../values.ts';
import type { LoadContext, PlatformSignal } from './read-options.ts';

export interface LoadManyContext {
  /** Aborted once the load has taken as long as `loadTimeout` allows, and when the client closes. */
  readonly signal: PlatformSignal;
}

/** Keys with their values. A numeric key stands for its text, as database ids often do. */
type Rows<Value> = Iterable<readonly [key: string | number | bigint, value: Value]>;

/** Loads all these keys. A key that is missing from the result has no value in the source. */
export type LoadMany<Value> = (
  keys: readonly string[],
  context: LoadManyContext,
) => Promise<Rows<Value>> | Rows<Value>;

type Answer = Promise<ReadonlyMap<string, unknown>>;

export class ManyLoads {
  readonly #loadMany: LoadMany<unknown>;
  /** Keys that the cache has not answered for yet. */
  #unanswered: number;
  #wanted: string[] = [];
  #signal: PlatformSignal | undefined;
  #answer = withResolvers<ReadonlyMap<string, unknown>>();

  constructor(keys: number, loadMany: LoadMany<unknown>) {
    this.#unanswered = keys;
    this.#loadMany = loadMany;
  }

  /** Call once per key, after `load` if the key must be loaded. */
  readonly answered = (): void => {
    this.#unanswered--;
    if (this.#unanswered === 0) this.#ask();
  };

  /** @param key as passed to `loadMany` */
  async load(key: string, { signal }: LoadContext): Promise<unknown> {
    this.#wanted.push(key);
    // The latest load has the latest deadline.
    this.#signal = signal;
    const answer: Answer = this.#answer.promise;
    if (this.#unanswered <= 0) void Promise.resolve().then(() => this.#ask());
    return (await answer).get(key);
  }

  #ask(): void {
    const [keys, signal, answer] = [this.#wanted, this.#signal, this.#answer];
    if (signal === undefined || keys.length === 0) return;
    this.#wanted = [];
    this.#answer = withResolvers();
    askSource(this.#loadMany, keys, signal).then(answer.resolve, answer.reject);
  }
}

async function askSource(
  loadMany: LoadMany<unknown>,
  keys: readonly string[],
  signal: PlatformSignal,
): Promise<ReadonlyMap<string, unknown>> {
  return mapOf(await loadMany(keys, { signal }));
}

/** @throws if it is not a list of pairs, which an untyped loader may return */
export function mapOf<Value>(found: Rows<Value>): Map<string, Value> {
  const given: unknown = found;
  const isIterable = typeof given === 'object' && given !== null && Symbol.iterator in given;
  const pairs = isIterable ? [...found] : [];
  if (isIterable && pairs.every((pair: unknown) => Array.isArray(pair))) {
    return new Map(pairs.map(([key, value]) => [textOf(key), value]));
  }
  throw refuse('the result of the batch loader', given, 'a Map, or a list of pairs');
}

/** Any other key would match no requested key, and its row would be reported as absent. */
function textOf(key: unknown): string {
  if (typeof key === 'string') return key;
  if (typeof key === 'number' || typeof key === 'bigint') return String(key);
  const hint = 'Return each value under the key that was requested.';
  throw refuse("a key in the batch loader's result", key, 'text or a number', hint);
}
