/** Derives the flags, ACL categories and key range that `COMMAND` reports from a command's spec. */
import type { KeyPositions } from '../request/request-keys.ts';
import type { CommandFlag, CommandSpec } from './command-spec.ts';

/** In the order in which Redis lists them. */
const FLAGS: readonly CommandFlag[] = [
  'write',
  'readonly',
  'denyoom',
  'admin',
  'pubsub',
  'noscript',
  'blocking',
  'loading',
  'stale',
  'asking',
  'fast',
  'no_auth',
  'no_async_loading',
  'no_multi',
  'allow_busy',
  'skip_monitor',
  'skip_slowlog',
  'no_mandatory_keys',
  'movablekeys',
];

export const CATEGORIES: readonly string[] = [
  'keyspace',
  'read',
  'write',
  'set',
  'sortedset',
  'list',
  'hash',
  'string',
  'bitmap',
  'hyperloglog',
  'geo',
  'stream',
  'pubsub',
  'admin',
  'fast',
  'slow',
  'blocking',
  'dangerous',
  'connection',
  'transaction',
  'scripting',
];

const CATEGORY_OF_GROUP: Readonly<Partial<Record<CommandSpec['group'], string>>> = {
  generic: 'keyspace',
  string: 'string',
  bitmap: 'bitmap',
  connection: 'connection',
  transactions: 'transaction',
  scripting: 'scripting',
  hash: 'hash',
  set: 'set',
  'sorted-set': 'sortedset',
  list: 'list',
  stream: 'stream',
  hyperloglog: 'hyperloglog',
  geo: 'geo',
};

export function flagsOf(spec: CommandSpec): readonly CommandFlag[] {
  return FLAGS.filter((flag) => spec.flags.includes(flag));
}

/** ACL categories, with their `@`. They follow from the flags, and from the group or the spec. */
export function categoriesOf(spec: CommandSpec): readonly string[] {
  const found = new Set(spec.categories);
  const ofGroup = CATEGORY_OF_GROUP[spec.group];
  const isContainer = spec.run === undefined;
  if (spec.categories === undefined && ofGroup !== undefined && !isContainer) found.add(ofGroup);
  if (spec.flags.includes('write')) found.add('write');
  // Redis does not put scripts in `@read`.
  if (spec.flags.includes('readonly') && spec.counted === undefined) found.add('read');
  if (spec.flags.includes('pubsub')) found.add('pubsub');
  if (spec.flags.includes('admin')) found.add('admin').add('dangerous');
  found.add(spec.flags.includes('fast') ? 'fast' : 'slow');
  if (spec.flags.includes('blocking')) found.add('blocking');
  return CATEGORIES.filter((category) => found.has(category)).map((category) => `@${category}`);
}

type KeyRange = Pick<KeyPositions, 'first' | 'last' | 'step'>;

const NO_KEYS: KeyRange = Object.freeze({ first: 0, last: 0, step: 0 });

/** All key positions as one range, without a counted run that follows fixed keys. */
function keyRange({ keys: all = [] }: CommandSpec): KeyRange {
  const counted = all.findIndex(({ countAt }) => countAt !== undefined);
  const keys = counted > 0 ? all.slice(0, counted) : all;
  const last = keys.at(-1);
  return last === undefined
    ? NO_KEYS
    : { first: keys[0].first, last: last.last, step: keys[0].step };
}

/** The legacy first, last and step. Keys located by a count or a keyword are left out. */
export function shownKeyRange(spec: CommandSpec): KeyRange {
  const { keys = [] } = spec;
  const counted = keys.findIndex((it) => it.countAt !== undefined || it.behind !== undefined);
  if (counted === -1) return keyRange(spec);
  return counted === 0 ? NO_KEYS : keyRange({ ...spec, keys: keys.slice(0, counted) });
}
