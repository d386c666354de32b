/**
 * Makes a cached version of a function, for `CacheClient.wrap`. A call that cannot be cached safely
 * runs uncached, with one warning for the function.
 */
import {
  callNameOf,
  jsonOf,
  readFillOptions,
  WITHDRAWN,
  type FillOptions,
  type LoadContext,
  type Reader,
} from './reads/index.ts';
import { checkFunction, checkText } from './values.ts';

export interface WrapOptions<Args extends readonly unknown[], Loaded> extends Omit<
  FillOptions<Loaded>,
  'load' | 'signal'
> {
  /** A function that builds the key from the arguments, or a prefix for the arguments as JSON. */
  readonly key: string | ((...args: Args) => string);
}

const CHANGED = 'its arguments were changed before it ran. Pass copies of shared arguments';

export function wrapped<Args extends readonly unknown[]>(
  reader: Reader,
  warn: (message: string) => void,
  load: (...args: Args) => unknown,
  options: WrapOptions<Args, unknown>,
): (...args: Args) => Promise<unknown> {
  checkFunction('load', load);
  const settings = readFillOptions('wrap', options);
  const { key } = options;
  if (typeof key === 'function') {
    return async (...args) => {
      const name = key(...args);
      checkText('key', name);
      return reader.read(name, { ...options, load: () => load(...args) }, settings);
    };
  }
  checkText('key', key);
  let hasWarned = false;
  const uncached = (args: Args, reason: string): Promise<unknown> => {
    if (!hasWarned) warn(`a call of the wrapped function '${key}' is not cached: ${reason}`);
    hasWarned = true;
    return reader.loadUncached(key, { ...options, load: () => load(...args) }, settings);
  };
  return async (...args) => {
    const json = jsonOrError(args);
    if (json instanceof Error) {
      if (!isJson(args)) throw json;
      return uncached(args, `${json.message}. Pass a key function to wrap`);
    }
    const { key: name, typed } = callNameOf(key, json);
    // The load runs after the cache has answered. Other arguments would give another key's value.
    const loadUnchanged = () => (jsonOrError(args) === json ? load(...args) : WITHDRAWN);
    const fill = async ({ keepFor }: LoadContext): Promise<unknown> => {
      const former = typed && (await reader.takeFormer(name, typed.formerKey, options, settings));
      if (former === undefined) return loadUnchanged();
      keepFor(Math.max(1, Math.ceil(former.freshMs)));
      return former.value;
    };
    const own = typed === undefined ? settings : { ...settings, identity: typed.identity };
    const value = await reader.read(name, { ...options, load: fill }, own);
    return value === WITHDRAWN ? uncached(args, CHANGED) : value;
  };
}

function jsonOrError(args: readonly unknown[]): string | Error {
  try {
    return jsonOf(args);
  } catch (error) {
    if (error instanceof Error) return error;
    throw error;
  }
}

/** False for a `BigInt` or a cycle, which `wrap` has always refused. */
function isJson(args: readonly unknown[]): boolean {
  try {
    JSON.stringify(args);
    return true;
  } catch {
    return false;
  }
}
