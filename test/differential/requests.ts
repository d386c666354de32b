/**
 * Random request sequences, generated from the command table's syntax and biased toward inputs that
 * break servers: few keys, edge values, options in any position, missing or extra arguments.
 */
import * as fc from 'fast-check';
import type { CommandSpec } from '../../src/node/exec/command.ts';
import { dumpString } from '../../src/base/rdb/index.ts';
import {
  parseSyntax,
  type ArgumentType,
  type SyntaxArgument,
} from '../../src/node/commands/algorithms/syntax.ts';

/**
 * One argument: a Latin-1 string, or a time in milliseconds that is resolved when it is sent.
 * `soon` has passed after the next wait, and `far` never passes.
 */
export type Token = string | { readonly time: 'soon' | 'soon-at' | 'far' | 'far-at' };

/** A request, or a pause in which all `soon` TTLs expire. */
export type Step = readonly Token[] | 'wait';

export interface Sequence {
  readonly version: 2 | 3;
  readonly isPipelined: boolean;
  readonly steps: readonly Step[];
}

const KEYS = ['a', 'b', 'c', '{a}1', '', 'k\0\xff\r\n'];

const VALUES = [
  ...['', '0', '1', '-1', '7', '10', '-0', '00', '+1', ' 1', '1 ', '0x10', '1_000', '1e3', '3.14'],
  ...['9223372036854775807', '-9223372036854775808', '9223372036854775808', '1234567890123456'],
  ...['-9223372036854775809', '999999999999999999999', '-.5', '.', '1.', 'inf', '-inf', 'nan'],
  ...[
    '1.7976931348623157e308',
    '1e4932',
    '1e4933',
    '4e-4951',
    '-1e-4952',
    '0x1.8p3',
    'abc',
    'aXbXc',
  ],
  ...['x'.repeat(44), 'y'.repeat(45), '\0', '\xff\xfe', 'a\r\nb', '\x7f\x80', 'hello world'],
];

const EDGE_INTEGERS = [
  ...['9223372036854775807', '-9223372036854775808', '9223372036854775808', '2147483647'],
  ...['2147483648', '-2147483649', '4294967295', '4294967296', '9007199254740993', '8589934592'],
  ...['-9223372036854775807', '1.5', '', ' 1', '1 ', '+1', '01', '-0', 'one', '0x1', '1\0'],
];

const FLOATS = [
  ...[
    '0.1',
    '-0.1',
    '3.0e3',
    '1e17',
    '0.00000000000000001',
    '1e-18',
    '-1e-20',
    '100000000000000000.5',
  ],
  ...[
    '5.0',
    '1.005',
    '2.675',
    '123456789.987654321',
    '-0',
    '1e400',
    '1e5000',
    '0x1p-3',
    'Infinity',
  ],
];

const PATTERNS = [
  ...[
    '*',
    '?',
    '',
    '**',
    'a',
    '[abc]',
    '[^a]',
    '[a-c]*',
    '[c-a]',
    '\\a',
    '\\',
    '[',
    '[]',
    '[a',
    '*1',
  ],
  ...['{a}*', '*\xff*', '[\x7f-\xff]*', '[a-]', 'k?\xff*', '*[^b]', '\\*'],
];

const FIELDS = [
  ...['u1', 'u4', 'u8', 'u8', 'u13', 'u32', 'u63', 'u64', 'i1', 'i5', 'i8', 'i8', 'i16', 'i64'],
  ...['i65', 'u0', 'U8', 'i08', 'i', ''],
];

/** A Redis `DUMP` payload with a compressed value. */
const COMPRESSED_DUMP =
  '00c31641bf0361626361e06b020078e0ff00e01a00e110a00162630a00ea6dc9c22eec789d';

/** Valid and invalid `DUMP` payloads. */
const DUMPS = [
  ...['', 'value', '-129', '70000', 'x'.repeat(100)].map((text) =>
    dumpString(Buffer.from(text), 0, text.length).toString('latin1'),
  ),
  Buffer.from(COMPRESSED_DUMP, 'hex').toString('latin1'),
  ...['', 'nonsense', 'more than ten bytes of nonsense'],
];

/** The slots of the keys `a`, `b` and `c`, the first and last slots, and invalid ones. */
const SLOTS = ['15495', '3300', '7365', '0', '16383', '16384', '-1', 'x', ''];

const PATTERN_CHARACTERS = ['a', 'b', '[', ']', '^', '-', '\\', '*', '?', 'k', '{', '1', '\xff'];

const TIMES = [
  ...['0', '-1', '1', '1000000000000', '4102444800000', '253402300799000', '9007199254740992'],
  ...['9223372036854775807', '9223372036854774784', '9223372036854775', '9223372036854776'],
  ...['-9223372036854775808', '4398046511104', '4398046511103', '8796093022207', '8796093022208'],
];

const small = fc.integer({ min: -12, max: 40 }).map(String);
const integer = fc.oneof(
  { arbitrary: small, weight: 4 },
  { arbitrary: fc.constantFrom(...EDGE_INTEGERS), weight: 1 },
);
const value = fc.oneof(
  { arbitrary: fc.constantFrom(...VALUES), weight: 4 },
  { arbitrary: small, weight: 1 },
  { arbitrary: bytesAsText(8), weight: 1 },
);
const key = fc.oneof(
  { arbitrary: fc.constantFrom(...KEYS), weight: 15 },
  { arbitrary: bytesAsText(3), weight: 1 },
);
const ELEMENTS: ReadonlySet<string> = new Set(['field', 'member', 'element', 'pivot']);

/** Element names: few, so that they collide, and some around the compact encoding's limit. */
const element = fc.oneof(
  { arbitrary: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', '1', '2', '-3', '17'), weight: 20 },
  { arbitrary: fc.constantFrom('', 'm'.repeat(64), 'm'.repeat(65), 'n'.repeat(200)), weight: 2 },
  { arbitrary: value, weight: 1 },
);
/** Sorted set scores: few, so that members share them. */
const score = fc.oneof(
  {
    arbitrary: fc.constantFrom('0', '0', '1', '2', '3', '-1', '1.5', '17', '0.1', '0.2'),
    weight: 12,
  },
  {
    arbitrary: fc.constantFrom('inf', '-inf', '+inf', 'nan', '-0', '1e17', '1e400', 'x', ''),
    weight: 2,
  },
  { arbitrary: fc.double({ noNaN: true }).map(String), weight: 1 },
);
/** Ranks in a small collection. */
const rank = fc.oneof(
  { arbitrary: fc.integer({ min: -4, max: 4 }).map(String), weight: 9 },
  { arbitrary: integer, weight: 1 },
);
const scoreBound = fc.oneof(
  { arbitrary: score, weight: 3 },
  { arbitrary: score.map((text) => `(${text}`), weight: 1 },
  { arbitrary: fc.constantFrom('-inf', '+inf'), weight: 2 },
);
const memberBound = fc.oneof(
  { arbitrary: fc.constantFrom('-', '+', '-', '+', '', 'a', '(', '['), weight: 1 },
  { arbitrary: element.map((text) => `[${text}`), weight: 1 },
  { arbitrary: element.map((text) => `(${text}`), weight: 1 },
);
/** Stream entry IDs: few and ordered, so that they often exceed the last ID. */
const entryId = fc.oneof(
  {
    arbitrary: fc.constantFrom('1-1', '1-2', '2', '2-5', '3-0', '3-1', '4', '5-5', '6'),
    weight: 12,
  },
  { arbitrary: fc.constantFrom('0-0', '0', '0-1', '18446744073709551615', '-', '+'), weight: 2 },
  { arbitrary: fc.constantFrom('5-18446744073709551615', '5-18446744073709551616'), weight: 1 },
  { arbitrary: fc.constantFrom('x', '', '1-', '-1', '1-1-1', '1 ', '01', '1.5', '1-x'), weight: 1 },
);
/** Omits `*`, because IDs from the clock would differ between the servers. */
const addedId = fc.oneof(
  { arbitrary: entryId, weight: 1 },
  { arbitrary: fc.constantFrom('1-*', '2-*', '3-*', '4-*', '5-*', '0-*', 'x-*'), weight: 2 },
);
const idBound = fc.oneof(
  { arbitrary: fc.constantFrom('-', '+'), weight: 3 },
  { arbitrary: entryId, weight: 2 },
  { arbitrary: entryId.map((id) => `(${id}`), weight: 1 },
);
const groupName = fc.constantFrom('g', 'g', 'g', 'h');
const consumerName = fc.constantFrom('c', 'd', '');
/** Arguments of stream commands, by name. */
const OF_STREAMS: Readonly<Record<string, fc.Arbitrary<Token>>> = {
  id: entryId,
  start: idBound,
  end: idBound,
  'last-id': entryId,
  lastid: entryId,
  'max-deleted-id': entryId,
  threshold: fc.oneof(rank, entryId),
  group: groupName,
  consumer: consumerName,
  'min-idle-time': fc.constantFrom('0', '0', '0', '10000000', '-1', 'x'),
  count: fc.constantFrom('1', '2', '3', '10', '0', '-1', 'x'),
  // With a recent time, idle times would differ by a few milliseconds.
  'unix-time-milliseconds': fc.constantFrom('1000', '-1', 'x'),
  ms: fc.constantFrom('10000000', '-1', 'x'),
  'entries-read': rank,
  'entries-added': rank,
};
const float = fc.oneof(
  { arbitrary: fc.constantFrom(...FLOATS), weight: 2 },
  { arbitrary: fc.constantFrom(...VALUES), weight: 1 },
  { arbitrary: fc.double({ noNaN: true }).map(String), weight: 2 },
  { arbitrary: fc.integer({ min: -1000, max: 1000 }).map((n) => String(n / 100)), weight: 2 },
);
const pattern = fc.oneof(
  { arbitrary: fc.constantFrom(...PATTERNS), weight: 3 },
  {
    arbitrary: fc.string({ unit: fc.constantFrom(...PATTERN_CHARACTERS), maxLength: 8 }),
    weight: 1,
  },
);

/** Times in milliseconds. Relative ones all differ, so that comparing two needs no exact clock. */
const relative = fc.oneof(
  { arbitrary: fc.constant<Token>({ time: 'far' }), weight: 4 },
  { arbitrary: fc.constant<Token>({ time: 'soon' }), weight: 2 },
  { arbitrary: fc.constantFrom<Token>(...EDGE_INTEGERS, '0', '-1', '-5000'), weight: 1 },
);
const absolute = fc.oneof(
  { arbitrary: fc.constant<Token>({ time: 'far-at' }), weight: 2 },
  { arbitrary: fc.constant<Token>({ time: 'soon-at' }), weight: 2 },
  { arbitrary: fc.constantFrom<Token>(...TIMES), weight: 3 },
);
const seconds = fc.oneof(
  { arbitrary: fc.constant<Token>({ time: 'far' }), weight: 4 },
  { arbitrary: fc.constantFrom<Token>(...EDGE_INTEGERS, '0', '-1', '9223372036854775'), weight: 1 },
);

/** Arbitrary tokens, for positions where no argument belongs. */
const junk = fc.oneof(
  value,
  integer.filter((text) => !text.includes('\0')),
  key,
  fc.constantFrom('NX', 'xx', 'GET', 'EX', 'px', 'KEEPTTL', 'BIT', 'COUNT', 'persist', 'REPLACE'),
);

function bytesAsText(maxLength: number): fc.Arbitrary<string> {
  return fc.uint8Array({ maxLength }).map((bytes) => String.fromCharCode(...bytes));
}

const VALUES_OF_TYPE: Readonly<Partial<Record<ArgumentType, fc.Arbitrary<Token>>>> = {
  key,
  integer,
  double: float,
  pattern,
  'unix-time': fc.constantFrom(...TIMES),
};

/** Includes the subcommands of `XGROUP`. */
const STREAM_COMMAND = /^(x.*|create|setid|destroy|createconsumer|delconsumer|consumers)$/;

const degrees = (near: number, ...others: string[]): fc.Arbitrary<Token> =>
  fc.oneof(
    { arbitrary: fc.integer({ min: -99, max: 99 }).map((n) => `${near + n / 100}`), weight: 12 },
    { arbitrary: fc.constantFrom('0', '-0', '181', '-1e30', 'inf', 'x', '', ...others), weight: 1 },
  );
const extent = fc.constantFrom('0', '1', '60', '100', '100', '150.5', '30000', '-1', 'x');
/** Redis orders members at the same distance predictably only among fewer than seven. */
const place = fc.constantFrom('a', 'b', 'c', '17', '');
const OF_GEO: Readonly<Record<string, fc.Arbitrary<Token>>> = {
  ...{ key: fc.constantFrom('a', 'a', 'a', 'b'), source: fc.constantFrom('a', 'a', 'a', 'b') },
  ...{ longitude: degrees(13, '180', '-180'), latitude: degrees(38, '85.05112878', '-86') },
  ...{
    radius: extent,
    width: extent,
    height: extent,
    member: place,
    member1: place,
    member2: place,
  },
};

function valueOf(argument: SyntaxArgument, command: string): fc.Arbitrary<Token> {
  if (command.startsWith('geo') && argument.name in OF_GEO) return OF_GEO[argument.name];
  const isOfStream = STREAM_COMMAND.test(command) && argument.name in OF_STREAMS;
  if (isOfStream)
    return command === 'xadd' && argument.name === 'id' ? addedId : OF_STREAMS[argument.name];
  if (ELEMENTS.has(argument.name)) return element;
  if (argument.name === 'score' || argument.name === 'weight') return score;
  if (argument.name === 'start' || argument.name === 'stop') {
    return command.startsWith('z') || command.startsWith('l') ? rank : integer;
  }
  if (argument.name === 'min' || argument.name === 'max') {
    return command.endsWith('lex') || command === 'zlexcount' ? memberBound : scoreBound;
  }
  if (argument.name === 'offset' && command === 'setrange') return offsetWithin(100);
  if (argument.name === 'offset') return offsetOf(command);
  if (argument.name === 'value' && command === 'setbit')
    return fc.constantFrom('0', '1', '2', '01');
  if (argument.name === 'encoding') return fc.constantFrom(...FIELDS);
  if (argument.name === 'serialized-value') return fc.constantFrom(...DUMPS);
  if (argument.name === 'ttl') return fc.constantFrom<Token>('0', { time: 'far' }, '-1', 'x', '');
  // No client of either server has these IDs.
  if (argument.name === 'client-id' && command === 'tracking') {
    return fc.constantFrom('99999999', '0', 'x');
  }
  if (argument.name === 'bit') return fc.constantFrom('0', '1', '1', '2', '-1', 'x');
  if (argument.name === 'milliseconds') return relative;
  if (argument.name === 'unix-time-milliseconds') return absolute;
  if (argument.name === 'seconds') return seconds;
  if (argument.name === 'slot') return fc.constantFrom(...SLOTS);
  if (argument.name === 'cursor') return fc.constantFrom('0', '0', '0', 'x', '-', '', ' 0', '+0');
  if (argument.name === 'count') return fc.constantFrom('1000', '1000', '10', '1', '0', '-1', 'x');
  if (argument.name === 'type')
    return fc.constantFrom('string', 'HASH', 'hash', 'set', 'zset', 'list', 'stream', 'nosuch');
  if (argument.name === 'numkeys') return fc.constantFrom('1', '2', '2', '3', '0', '-1', 'x');
  if (argument.name === 'destination-db' || argument.name === 'index')
    return fc.constantFrom('0', '0', '1', '-1', 'x', '3000000000');
  if (argument.name.startsWith('key')) return key;
  return VALUES_OF_TYPE[argument.type] ?? value;
}

/** `BITFIELD` also accepts a field index. */
function offsetOf(command: string): fc.Arbitrary<Token> {
  const offset = offsetWithin(1000);
  const counted = fc.integer({ min: -1, max: 20 }).map((number) => `#${number}`);
  return command.startsWith('bitfield') ? fc.oneof(offset, counted) : offset;
}

/** Small, or far beyond any limit. Offsets in between would only cost memory and time. */
function offsetWithin(max: number): fc.Arbitrary<Token> {
  return fc.oneof(
    { arbitrary: fc.integer({ min: -2, max }).map(String), weight: 9 },
    { arbitrary: fc.constantFrom(...EDGE_INTEGERS), weight: 1 },
  );
}

function tokensOf(argument: SyntaxArgument, command: string): fc.Arbitrary<Token[]> {
  const once = tokensOnce(argument, command);
  const times = argument.isMultiple
    ? fc.array(once, { minLength: argument.isOptional ? 0 : 1, maxLength: 4 })
    : fc.array(once, { minLength: argument.isOptional ? 0 : 1, maxLength: 1 });
  return times.map((parts) => parts.flat());
}

function tokensOnce(argument: SyntaxArgument, command: string): fc.Arbitrary<Token[]> {
  if (argument.type === 'pure-token') return inAnyCase(argument.token ?? '');
  if (argument.type === 'block') return inOrder(argument.arguments, command);
  if (argument.type === 'oneof') {
    return fc.oneof(...argument.arguments.map((choice) => tokensOf(choice, command)));
  }
  const given = valueOf(argument, command).map((token) => [token]);
  if (argument.token === undefined) return given;
  return fc.tuple(inAnyCase(argument.token), given).map((parts) => parts.flat());
}

function inOrder(parts: readonly SyntaxArgument[], command: string): fc.Arbitrary<Token[]> {
  return fc.tuple(...parts.map((part) => tokensOf(part, command))).map((found) => found.flat());
}

function inAnyCase(word: string): fc.Arbitrary<Token[]> {
  return fc.constantFrom([word], [word.toLowerCase()], [word[0] + word.slice(1).toLowerCase()]);
}

/** One to three streams, and an id for each. */
function streamsToRead(command: string): fc.Arbitrary<Token[]> {
  const special = command === 'xread' ? ['$', '0', '0', '+'] : ['>', '>', '>', '0'];
  const id = fc.oneof(fc.constantFrom(...special), entryId);
  const group = fc.tuple(groupName, consumerName).map((names) => ['GROUP', ...names]);
  const options = fc.subarray([
    ['COUNT', '2'],
    ['BLOCK', '1'],
    ...(command === 'xread' ? [] : [['NOACK']]),
  ]);
  return fc
    .tuple(group, options, fc.array(fc.tuple(key, id), { minLength: 1, maxLength: 3 }))
    .map(([names, chosen, streams]) => [
      ...(command === 'xread' ? [] : names),
      ...chosen.flat(),
      'STREAMS',
      ...streams.map(([name]) => name),
      ...streams.map(([, after]) => after),
    ]);
}

/** Required arguments come first, options after them in any order. */
function argumentsOf(spec: CommandSpec): fc.Arbitrary<Token[]> {
  const parts = parseSyntax(spec.syntax);
  if (spec.name === 'xread' || spec.name === 'xreadgroup') return streamsToRead(spec.name);
  // Their options come before the elements.
  if (spec.name === 'xadd' || spec.name === 'geoadd') return inOrder(parts, spec.name);
  const required = parts.filter((part) => !part.isOptional);
  const options = parts.filter((part) => part.isOptional);
  return fc
    .tuple(
      inOrder(required, spec.name),
      fc.shuffledSubarray(options).chain((chosen) => inOrder(chosen, spec.name)),
    )
    .map((found) => found.flat());
}

type Change =
  | { kind: 'none' }
  | { kind: 'drop' | 'repeat' | 'insert' | 'replace'; at: number; token: Token };

const change: fc.Arbitrary<Change> = fc.oneof(
  { arbitrary: fc.constant<Change>({ kind: 'none' }), weight: 12 },
  {
    arbitrary: fc.record({
      kind: fc.constantFrom('drop', 'repeat', 'insert', 'replace'),
      at: fc.nat(8),
      token: junk,
    }),
    weight: 3,
  },
);

function withChange(tokens: readonly Token[], made: Change): Token[] {
  const changed = [...tokens];
  if (made.kind === 'none') return changed;
  const at = made.at % (changed.length + 1);
  if (made.kind === 'drop') changed.splice(at, 1);
  else if (made.kind === 'repeat') changed.splice(at, 0, ...changed.slice(at, at + 1));
  else changed.splice(at, made.kind === 'insert' ? 0 : 1, made.token);
  return changed;
}

const TIMED_COMMAND = /^(p?expire|p?setex|restore)$/i;
const TIME_OPTION = /^(ex|px)(at)?$/i;
const NEAR_MS = 100_000;

/**
 * A mutation can produce a TTL of a few milliseconds or a time in the past. Whether such a key has
 * expired at the next request, or is still counted, depends on machine load.
 */
function withoutNearTimes(tokens: readonly Token[]): Token[] {
  const [name] = tokens;
  return tokens.map((token, index) => {
    const before = tokens[index - 1];
    const isTime =
      (index === 2 && typeof name === 'string' && TIMED_COMMAND.test(name)) ||
      (index > 2 && typeof before === 'string' && TIME_OPTION.test(before));
    const isNear = typeof token === 'string' && Number(token) > 0 && Number(token) < NEAR_MS;
    if (!isTime || !isNear) return token;
    const isMoment = typeof before === 'string' && /at$/i.test(before);
    return { time: isMoment ? 'far-at' : 'far' };
  });
}

const WAITS_BY_FIRST = /^b[lz]mpop$/i;
const WAITS_BY_LAST = /^(b[lr]pop|brpoplpush|blmove|bzpop(min|max))$/i;

/** Replaces `*`, because IDs from the clock would differ between the servers. */
function withoutClockIds(tokens: readonly Token[]): Token[] {
  const [name] = tokens;
  if (typeof name !== 'string' || name.toLowerCase() !== 'xadd') return [...tokens];
  return tokens.map((token) => (token === '*' ? '3-*' : token));
}

/** Shortens blocking timeouts, because no other client will write the key. */
function withoutLongWaits(tokens: readonly Token[]): Token[] {
  const [name] = tokens;
  const isByFirst = typeof name === 'string' && WAITS_BY_FIRST.test(name);
  const isByLast = typeof name === 'string' && WAITS_BY_LAST.test(name);
  const at = isByFirst ? 1 : tokens.length - 1;
  const mayWait = (isByFirst || isByLast) && at > 0 && at < tokens.length && isTimeout(tokens[at]);
  return mayWait ? tokens.with(at, '0.01') : [...tokens];
}

/** Whether a server may parse it as a timeout. C also accepts hexadecimal floats. */
function isTimeout(token: Token): boolean {
  if (typeof token !== 'string' || token.startsWith('0x')) return true;
  return Number.isFinite(Number(token)) && Number(token) >= 0;
}

function requestOf(spec: CommandSpec, prefix: readonly string[] = []): fc.Arbitrary<Token[]> {
  return fc
    .tuple(inAnyCase(spec.name.toUpperCase()), argumentsOf(spec), change)
    .map(([name, tokens, made]) =>
      withoutClockIds(
        withoutLongWaits(withoutNearTimes([prefix, name, withChange(tokens, made)].flat())),
      ),
    );
}

/** Requests for the commands and subcommands that `isWanted` selects. */
export function requests(
  specs: readonly CommandSpec[],
  isWanted: (group: string, fullName: string) => boolean,
): fc.Arbitrary<Token[]> {
  const each = specs.flatMap((spec) => [
    ...(spec.run !== undefined && isWanted(spec.group, spec.name) ? [requestOf(spec)] : []),
    ...(spec.subcommands ?? [])
      .filter((sub) => isWanted(sub.group, `${spec.name}|${sub.name}`))
      .map((sub) => requestOf(sub, [spec.name])),
  ]);
  return fc.oneof(...each);
}

export function sequences(
  request: fc.Arbitrary<Token[]>,
  stepsMax: number,
): fc.Arbitrary<Sequence> {
  const step: fc.Arbitrary<Step> = fc.oneof(
    { arbitrary: request, weight: 150 },
    { arbitrary: fc.constant<Step>('wait'), weight: 1 },
  );
  return fc.record({
    version: fc.constantFrom<2 | 3>(2, 3),
    isPipelined: fc.boolean(),
    steps: fc.array(step, { minLength: 1, maxLength: stepsMax, size: 'max' }),
  });
}
