/** Redis's names for types and encodings. */
import { IS_LARGE, IS_OF_INTEGERS, nextFieldMs, TYPE, type Engine } from '../../../engine/index.ts';

const NAMES: Readonly<Record<number, string>> = {
  [TYPE.hash]: 'hash',
  [TYPE.set]: 'set',
  [TYPE.sortedSet]: 'zset',
  [TYPE.list]: 'list',
  [TYPE.stream]: 'stream',
};

/** As `TYPE` and `SCAN TYPE` name it. */
export function typeNameOf({ arena, collections }: Engine, ref: number): string {
  return arena.isCollection(ref) ? NAMES[collections.typeOf(ref)] : 'string';
}

/** How Redis would store a collection, as `OBJECT ENCODING` says. */
export function encodingOf({ arena, collections }: Engine, ref: number): string {
  const type = collections.typeOf(ref);
  const flags = collections.flagsOf(ref);
  const isLarge = (flags & IS_LARGE) !== 0;
  if (type === TYPE.stream) return 'stream';
  if (type === TYPE.list) return isLarge ? 'quicklist' : 'listpack';
  if (type === TYPE.sortedSet) return isLarge ? 'skiplist' : 'listpack';
  if (isLarge) return 'hashtable';
  if (type === TYPE.hash && nextFieldMs(arena, ref) !== Infinity) return 'listpackex';
  return type === TYPE.set && (flags & IS_OF_INTEGERS) !== 0 ? 'intset' : 'listpack';
}
