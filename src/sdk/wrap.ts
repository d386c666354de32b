/** Makes a cached version of a function, for `CacheClient.wrap`. */
import {
  checkUnchanged,
  jsonOf,
  readFillOptions,
  type FillOptions,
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

export function wrapped<Args extends readonly unknown[]>(
  reader: Reader,
  load: (...args: Args) => unknown,
  options: WrapOptions<Args, unknown>,
): (...args: Args) => Promise<unknown> {
  checkFunction('load', load);
  const settings = readFillOptions('wrap', options);
  const { key } = options;
  if (typeof key !== 'function') checkText('key', key);
  return async (...args) => {
    const json = typeof key === 'function' ? undefined : jsonOf(args);
    const name = typeof key === 'function' ? key(...args) : `${key}:${json}`;
    checkText('key', name);
    const loadArgs = (): unknown => {
      if (json !== undefined) checkUnchanged(args, json);
      return load(...args);
    };
    return reader.read(name, { ...options, load: loadArgs }, settings);
  };
}
