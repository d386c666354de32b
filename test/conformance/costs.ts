/**
 * Expensive requests for each command that has keys, generated from its declared syntax. The cost
 * test counts their work and reserved memory; `npm run bench -- costs` measures stalls and RSS.
 */
import { compressedDumps, packedListDump } from '../harness/dumps.ts';
import { EXAMPLES, keyOf, type Example } from './examples.ts';
import { TAG } from './tag.ts';

export type Words = ReadonlyArray<string | Uint8Array>;

export interface CostCase {
  /** The command's name, and what makes the request expensive. */
  readonly title: string;
  readonly shape:
    | 'large value'
    | 'limited'
    | 'large count'
    | 'many arguments'
    | 'many pending'
    | 'compressed';
  /** The type of its keys. */
  readonly type: string;
  readonly isWrite: boolean;
  readonly keys: readonly string[];
  readonly words: () => Words;
}

const LOADED_TOGETHER = 1000;
/** The limit of Lua's `unpack`. */
const SCRIPT_ARGUMENTS_MAX = 7000;
const COMPRESSED_VALUE_BYTES = 1000;
const REPEATED = /\[([a-z][a-z ]*) \.\.\.\]/g;
const BUSY = 'busy';
const TYPES_OF_ANY_KEY = ['string', 'hash', 'set', 'sorted-set', 'list', 'stream'];

const range = <Item>(length: number, itemOf: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => itemOf(at));
/** Unordered scores. As geohashes, all are within 1,000 m of the examples' center. */
const scoreOf = (at: number): string => `${((at * 7919) % 1_000_003) + 1}`;
export const keptKeyOf = (type: string): string => `${TAG}:kept:${type}`;

const ADDITIONS: Readonly<Record<string, readonly [string, (at: number) => string[]]>> = {
  hash: ['HSET', (at) => [`element:${at}`, '1']],
  set: ['SADD', (at) => [`element:${at}`]],
  'sorted-set': ['ZADD', (at) => [scoreOf(at), `element:${at}`]],
  list: ['RPUSH', (at) => [`element:${at}`]],
  hyperloglog: ['PFADD', (at) => [`element:${at}`]],
};

/** Requests that replace all data with a value of `size` elements, or bytes for a string. */
export function* loadRequests(type: string, size: number): Generator<Words> {
  const key = keptKeyOf(type);
  yield ['FLUSHALL'];
  if (type === 'string') yield ['SET', key, '1'.repeat(size)];
  // The examples search around this member.
  if (type === 'sorted-set') yield ['ZADD', key, '1', 'a'];
  if (type === 'stream') {
    for (let at = 1; at <= size; at++) yield ['XADD', key, `1-${at}`, 'a', '1'];
    yield ['XGROUP', 'CREATE', key, 'group', '0'];
    yield ['XREADGROUP', 'GROUP', 'group', 'consumer', 'COUNT', '1', 'STREAMS', key, '>'];
    // In this group all entries are pending, for two consumers in turn.
    yield ['XGROUP', 'CREATE', key, BUSY, '$'];
    for (let from = 1; from <= size; from += LOADED_TOGETHER) {
      const ids = range(Math.min(LOADED_TOGETHER, size - from + 1), (at) => `1-${from + at}`);
      for (const turn of [0, 1]) {
        const own = ids.filter((_, at) => at % 2 === turn);
        yield ['XCLAIM', key, BUSY, `worker${turn}`, '0', ...own, 'FORCE', 'JUSTID'];
      }
    }
  }
  if (!(type in ADDITIONS)) return;
  const [name, argumentsOf] = ADDITIONS[type];
  for (let from = 0; from < size; from += LOADED_TOGETHER) {
    const count = Math.min(LOADED_TOGETHER, size - from);
    yield [name, key, ...range(count, (at) => argumentsOf(from + at)).flat()];
  }
}

/** Requests that put the loaded value at a case's keys. */
export const resetRequests = ({ type, keys }: CostCase): Words[] =>
  keys.map((key) => ['COPY', keptKeyOf(type), key, 'REPLACE']);

/** The ways to send a case. It is complete when the last request is answered. */
export const COST_WAYS = {
  directly: (words: Words): Words[] => [words],
  'in a transaction': (words: Words): Words[] => [['MULTI'], words, ['EXEC']],
  'in a script': (words: Words, keys: readonly string[]): Words[] => {
    const few = words.length > SCRIPT_ARGUMENTS_MAX ? undefined : words;
    const script = 'redis.call(unpack(ARGV)) return 1';
    return few === undefined ? [] : [['EVAL', script, `${keys.length}`, ...keys, ...few]];
  },
} as const;

/** Repeats the group of arguments that the example ends with, if the syntax allows it. */
function repeating({ command, words }: Example, count: number): (() => Words) | undefined {
  const { syntax } = command.spec;
  const match = [...syntax.matchAll(REPEATED)].at(-1);
  if (match === undefined || !/^]?$/.test(syntax.slice(match.index + match[0].length)))
    return undefined;
  // Each stream needs an id: see `manyKeysCases`.
  if (syntax.includes('STREAMS')) return undefined;
  const group = match[1].split(' ');
  const start = words.length - group.length;
  const isCounted = /num(keys|fields) \S+( \S+)? $/.test(syntax.slice(0, match.index));
  const wordAt = (name: string, given: string, at: number): string => {
    if (name === 'score') return scoreOf(at);
    if (name === 'id') return `1-${at + 1}`;
    if (name === 'longitude') return `${(Number(scoreOf(at)) % 36_000) / 100 - 180}`;
    if (/^(member|field|element)$/.test(name)) return `element:${2 * at}`;
    return given.startsWith(TAG) ? `${given}:${at}` : given;
  };
  return () => [
    ...words.slice(0, isCounted ? start - 1 : start),
    ...(isCounted ? [`${count}`] : []),
    ...range(count, (at) => group.map((name, i) => wordAt(name, words[start + i], at))).flat(),
  ];
}

/** A request that works on many pending entries of a stream. */
function pendingRequestOf(
  name: string,
  key: string,
  size: number,
  items: number,
): (() => Words) | undefined {
  const ids = (): string[] => range(Math.min(size, 3 * items), (at) => `1-${at + 1}`);
  const requests: Record<string, () => Words> = {
    xack: () => ['XACK', key, BUSY, ...ids()],
    xclaim: () => ['XCLAIM', key, BUSY, 'other', '0', ...ids()],
    xautoclaim: () => ['XAUTOCLAIM', key, BUSY, 'other', '0', '0', 'COUNT', `${size}`],
    xreadgroup: () => ['XREADGROUP', 'GROUP', BUSY, 'worker0', 'STREAMS', key, '0'],
    'xgroup|delconsumer': () => ['XGROUP', 'DELCONSUMER', key, BUSY, 'worker0'],
    'xgroup|destroy': () => ['XGROUP', 'DESTROY', key, BUSY],
  };
  return requests[name];
}

function casesOf(example: Example, size: number, items: number): CostCase[] {
  const { command, words, keys } = example;
  const { syntax, group } = command.spec;
  const [, , ownType] = /^(.*):([a-z-]+):\d+$/.exec(words[keys[0]]) ?? [];
  const caseOf = (shape: CostCase['shape'], type: string, make: () => Words): CostCase => ({
    title: `${command.fullName}, ${type}, ${shape}`,
    ...{ shape, type, isWrite: command.isWrite, words: make },
    keys: keys.map((_, index) => keyOf(type, index)),
  });
  const on = (type: string): string[] =>
    words.map((word, at) => (keys.includes(at) ? keyOf(type, keys.indexOf(at)) : word));
  const isForAnyType = group === 'generic' && ownType === 'string';
  const cases = (isForAnyType ? TYPES_OF_ANY_KEY : [ownType]).map((type) =>
    caseOf('large value', type, () => on(type)),
  );
  const limit =
    syntax.includes('[LIMIT offset count]') && command.spec.group === 'generic'
      ? ['LIMIT', '0', '10']
      : syntax.includes('[COUNT count [ANY]]')
        ? ['COUNT', '10']
        : undefined;
  if (limit !== undefined) cases.push(caseOf('limited', ownType, () => [...words, ...limit]));
  if (/(^| )\[count\]|\[COUNT count\]$/.test(syntax) && command.isWrite && group !== 'stream') {
    const count = [...(syntax.endsWith('[count]') ? [] : ['COUNT']), `${size / 2}`];
    cases.push(caseOf('large count', ownType, () => [...words, ...count]));
  }
  if (syntax === 'key start stop' && command.isWrite) {
    const ranks = [`${size / 4}`, `${size / 2}`];
    cases.push(caseOf('large count', ownType, () => [...words.slice(0, 2), ...ranks]));
  }
  const pending = pendingRequestOf(command.fullName, words[keys[0]], size, items);
  if (pending !== undefined) cases.push(caseOf('many pending', ownType, pending));
  const many = repeating(example, items);
  if (many !== undefined) cases.push(caseOf('many arguments', ownType, many));
  if (syntax.includes('serialized-value')) {
    const at = syntax.split(' ').indexOf('serialized-value') + 1;
    const dumps = {
      ...compressedDumps(Math.ceil(size / 20), COMPRESSED_VALUE_BYTES),
      'list of zeros': packedListDump(
        range(size, () => 0),
        1,
      ),
    };
    for (const [type, dump] of Object.entries(dumps)) {
      const made = caseOf('compressed', 'string', () =>
        words.map((it, i) => (i === at ? dump : it)),
      );
      cases.push({ ...made, title: `${command.fullName}, ${type}, compressed` });
    }
  }
  return cases;
}

/** A request that names very many keys, each of which has a small value. */
export interface ManyKeysCase {
  readonly title: string;
  readonly type: string;
  readonly isWrite: boolean;
  readonly words: () => Words;
}

export const manyKeysOf = (count: number): string[] => range(count, (at) => `${TAG}:many:${at}`);

/** Requests that give each of these keys a value of one element. */
export function* smallValueRequests(type: string, keys: readonly string[]): Generator<Words> {
  const small = `${TAG}:small`;
  yield ['FLUSHALL'];
  if (type === 'string') yield ['SET', small, '1'];
  else if (type === 'stream') yield ['XADD', small, '1-1', 'a', '1'];
  else yield [ADDITIONS[type][0], small, ...ADDITIONS[type][1](0)];
  if (type === 'stream') yield ['XGROUP', 'CREATE', small, 'group', '0'];
  for (const key of keys) yield ['COPY', small, key];
}

/** A case for each command that takes a list of keys. */
export function manyKeysCases(many: readonly string[]): ManyKeysCase[] {
  const examples = EXAMPLES.filter(
    ({ command: { isScript, spec }, keys }) =>
      keys.length > 0 && !isScript && /\[(source)?key \.\.\.\]/.test(spec.syntax),
  );
  return examples.map(({ command: { spec, fullName, isWrite }, words, keys }) => {
    const at = Math.max(...keys);
    const type = words[at].split(':').at(-2) ?? '';
    const isCounted = spec.syntax.includes('numkeys');
    const rest = words.slice(at + 1);
    const make = (): Words => [
      ...(isCounted ? [...words.slice(0, at - 1), `${many.length}`] : words.slice(0, at)),
      ...many,
      ...(spec.group === 'stream' ? many.map(() => rest[0]) : rest),
    ];
    return { title: `${fullName}, ${type}, existing keys`, type, isWrite, words: make };
  });
}

/** The cases by type of data, for values of `size` elements and requests of `items`. */
export function costCases(size: number, items = Math.ceil(size * 0.3)): Map<string, CostCase[]> {
  const examples = EXAMPLES.filter(
    ({ command, keys }) =>
      keys.length > 0 && !command.isScript && command.spec.group !== 'transactions',
  );
  return Map.groupBy(
    examples.flatMap((it) => casesOf(it, size, items)),
    ({ type }) => type,
  );
}
