/**
 * A valid request for each command in the command table, generated from its declared syntax, and
 * the data that these requests work on. A command with an unknown placeholder fails the suite until
 * the placeholder has a value here.
 */
import { createHash } from 'node:crypto';
import { commandOf, type Command } from '../../src/node/exec/command.ts';
import { CommandTable } from '../../src/node/exec/command-table.ts';
import { COMMANDS } from '../../src/node/commands/index.ts';
import { TAG } from './tag.ts';

export interface Example {
  readonly command: Command;
  readonly words: readonly string[];
  /** Key positions, derived from the syntax and not from the key iterator that admission uses. */
  readonly keys: readonly number[];
  /** The positions of values and elements. */
  readonly values: readonly number[];
}

export const TYPES = ['string', 'hash', 'set', 'sorted-set', 'list', 'stream'];
export const keyOf = (type: string, index: number): string => `${TAG}:${type}:${index}`;
const KINDS = [...TYPES, 'hyperloglog'];
/** The first two keys of each type have data. */
export const KEYS = KINDS.flatMap((type) => [0, 1, 2].map((index) => keyOf(type, index)));
export const SCRIPT = 'return 1';
export const LIBRARY = `#!lua name=examples
redis.register_function{ function_name = 'one', callback = function() return 1 end, flags = { 'no-writes' } }`;

/** The timeout of blocking commands, in seconds. */
export const TIMEOUT = '0.01';

const KEY = /^(key[12]?|newkey|source|destination|destkey|src|dst)$/;
const VALUE = /^(value|member|element)$/;
const OPTIONAL = /\[[^[\]]*\]/;
const CHOICE = /<([^|<>]*)[^<>]*>/;
const FAR_SECONDS = '4102444800';

const PLACEHOLDERS: Readonly<Record<string, string>> = {
  ...{ value: 'new', member: 'a', element: 'a', pivot: 'b', field: 'a', message: 'text' },
  ...{ seconds: '1000', milliseconds: '1000000', ttl: '0', timeout: TIMEOUT, 'min-idle-time': '0' },
  ...{ 'unix-time-seconds': FAR_SECONDS, 'unix-time-milliseconds': `${FAR_SECONDS}000` },
  ...{ start: '0', stop: '-1', end: '-1', min: '-inf', max: '+inf', index: '0', offset: '1' },
  ...{ increment: '2', decrement: '2', float: '1.5', score: '7', count: '1', bit: '1' },
  ...{ numkeys: '1', numfields: '1', cursor: '0', db: '1', threshold: '1', token: '1' },
  ...{ group: 'group', consumer: 'consumer', id: '1-1', 'last-id': '9-9', pattern: '*' },
  ...{ channel: `${TAG}:channel`, shardchannel: `${TAG}:channel`, script: SCRIPT },
  ...{ function: 'one', 'function-code': LIBRARY, 'library-name': 'examples' },
  // The position of the scores 1 to 3, read as geohashes.
  ...{ longitude: '-180', latitude: '-85.05', radius: '1000', member1: 'a', member2: 'b' },
  sha1: createHash('sha1').update(SCRIPT).digest('hex'),
  // `DUMP` of the string "v".
  'serialized-value': Buffer.from('0001760a009108ceb219388ace', 'hex').toString('latin1'),
};

/** Placeholder overrides, by command name. */
const EXCEPTIONS: ReadonlyArray<readonly [RegExp, Readonly<Record<string, string>>]> = [
  [/lex/, { min: '-', max: '+' }],
  [/^zrangestore/, { min: '0', max: '-1' }],
  [/^x(rev)?range/, { start: '-', end: '+' }],
  [/^xadd/, { '*': '9-9' }],
  [/^xread$/, { id: '0' }],
  [/^xreadgroup/, { id: '>' }],
  [/^xgroup\|create$/, { group: 'another' }],
  [/^wait/, { timeout: '1' }],
  [/^client/, { timeout: '0' }],
  [/^setbit/, { value: '1' }],
  [/^(sadd|hsetnx|pfadd)/, { member: 'new', field: 'new', element: 'new' }],
];

function typeOf({ spec, fullName }: Command): string {
  if (fullName.startsWith('sort') || spec.group === 'geo') return 'sorted-set';
  return KINDS.includes(spec.group) ? spec.group : 'string';
}

/** The syntax without its optional parts, and with the first of each set of alternatives. */
function requiredWords({ spec, fullName }: Command): string[] {
  let syntax = spec.syntax;
  while (OPTIONAL.test(syntax)) syntax = syntax.replace(OPTIONAL, '');
  if (fullName.startsWith('sort')) syntax += ' ALPHA';
  if (spec.destinationOf !== undefined) syntax += ' STORE destination';
  if (/^(pfadd|geopos|geohash)$/.test(fullName)) syntax += ' element';
  if (/^.rand(member|field)$/.test(fullName)) syntax += ' 3';
  if (fullName === 'pfmerge') syntax += ' source';
  if (fullName.endsWith('scan') && spec.keys) syntax += ' COUNT 10';
  if (spec.counted !== undefined) syntax += ' key';
  if (fullName === 'sunsubscribe') syntax += ' shardchannel';
  while (CHOICE.test(syntax)) syntax = syntax.replace(CHOICE, '$1');
  const words = syntax.split(' ');
  return words.filter((word) => word !== '');
}

function exampleOf(command: Command): Example {
  const { fullName } = command;
  const exceptions = EXCEPTIONS.find(([name]) => name.test(fullName))?.[1];
  const words = fullName.split('|');
  const keys: number[] = [];
  const values: number[] = [];
  for (const word of requiredWords(command)) {
    if (KEY.test(word) && command.spec.group !== 'cluster') {
      words.push(keyOf(typeOf(command), keys.length));
      keys.push(words.length - 1);
      continue;
    }
    if (VALUE.test(word)) values.push(words.length);
    const value = exceptions?.[word] ?? PLACEHOLDERS[word];
    const isKeyword = word === word.toUpperCase();
    if (value === undefined && !isKeyword && command.hasKeys) {
      throw new Error(`${fullName}: add a value for '${word}' to PLACEHOLDERS`);
    }
    words.push(value ?? (isKeyword ? word : '0'));
  }
  while (words.length < Math.abs(command.arity)) words.push('0');
  if (fullName.startsWith('restore')) words.push('REPLACE');
  return { command, words, keys, values };
}

export const EXAMPLES: readonly Example[] = new CommandTable(
  COMMANDS.map((spec) => commandOf<never>(spec, undefined as never)),
)
  .all()
  .map(exampleOf);

/** Resets `KEYS`. Values in the first key of type `ARGV[1]` are padded by `ARGV[2]` bytes. */
export const LOAD = `
redis.call('DEL', unpack(KEYS))
for index = 1, 2 do
  local function values(kind)
    local pad = index == 1 and kind == ARGV[1] and string.rep('p', ARGV[2]) or ''
    return 'a' .. pad, 'b' .. pad, 'c' .. index .. pad, pad
  end
  local a, b, c, pad = values('string')
  redis.call('SET', KEYS[index], '10' .. pad)
  a, b, c, pad = values('hash')
  redis.call('HSET', KEYS[3 + index], 'a', '1' .. pad, b, '2' .. pad, c, '3')
  a, b, c = values('set')
  redis.call('SADD', KEYS[6 + index], a, b, c)
  a, b, c = values('sorted-set')
  redis.call('ZADD', KEYS[9 + index], 1, a, 2, b, 3, c)
  a, b, c = values('list')
  redis.call('RPUSH', KEYS[12 + index], a, b, c)
  a = values('stream')
  local stream = KEYS[15 + index]
  for id = 1, 3 do redis.call('XADD', stream, id .. '-1', 'a', a) end
  redis.call('XGROUP', 'CREATE', stream, 'group', '0')
  redis.call('XREADGROUP', 'GROUP', 'group', 'consumer', 'COUNT', 1, 'STREAMS', stream, '>')
  redis.call('PFADD', KEYS[18 + index], 'a', 'c' .. index)
  redis.call('PFCOUNT', KEYS[18 + index])
end`;

export type Padding = readonly [type: string, bytes: number];
export const NO_PADDING: Padding = ['', 0];

/** Describes the data of `KEYS` in a form that is the same on each server, Redis included. */
export const DESCRIBE = `
local function flat(value)
  if type(value) ~= 'table' then
    value = tostring(value)
    return #value > 64 and ('long:' .. #value .. value:sub(1, 8)) or value
  end
  for at, element in ipairs(value) do value[at] = flat(element) end
  return '(' .. table.concat(value, ' ') .. ')'
end
local function sorted(list) table.sort(list) return list end
local read = {
  string = function(key) return redis.call('GET', key) end,
  list = function(key) return redis.call('LRANGE', key, 0, -1) end,
  set = function(key) return sorted(redis.call('SMEMBERS', key)) end,
  zset = function(key) return redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') end,
  hash = function(key)
    local fields = sorted(redis.call('HKEYS', key))
    local expiries = redis.call('HTTL', key, 'FIELDS', #fields, unpack(fields))
    for at, seconds in ipairs(expiries) do expiries[at] = seconds > 0 end
    return { fields, redis.call('HMGET', key, unpack(fields)), expiries }
  end,
  stream = function(key)
    return { redis.call('XRANGE', key, '-', '+'), redis.call('XINFO', 'GROUPS', key) }
  end,
}
local lines = {}
for _, key in ipairs(KEYS) do
  local kind = redis.call('TYPE', key).ok
  if kind ~= 'none' then
    lines[#lines + 1] = key .. flat({ kind, redis.call('TTL', key) > 0, read[kind](key) })
  end
end
return table.concat(lines, '\\n')`;
