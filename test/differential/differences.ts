/**
 * The intended differences between this node and Debian's redis-server, 7.0.15.
 *
 * The comparison tolerates only these differences, and each entry's example is run to verify that
 * the difference exists. `docs/differences.md` shows those that are also differences from Redis 8.8.
 */
import { elementsOf } from '../harness/wire-client.ts';

export interface MeantDifference {
  /** The affected commands, in lower case. */
  readonly commands: readonly string[];
  /** What Redis 7.0.15 answers. */
  readonly redis: string;
  /** What this node answers. */
  readonly ours: string;
  /** `As in Redis X.Y.` if Redis has behaved like a node since that version. */
  readonly reason: string;
  /** A sequence of requests whose last reply differs. */
  readonly example: ReadonlyArray<readonly string[]>;
  /** Whether the two servers' states diverge afterwards, which ends the comparison. */
  readonly statesPart?: boolean;
  /** Whether it occurs only in cluster mode. */
  readonly isOfCluster?: boolean;
  /** Whether the two replies, as text, differ in this way and no other. */
  covers(redis: string, ours: string, request: readonly string[]): boolean;
}

const NOT_INTEGER = '-ERR value is not an integer or out of range\r\n';
const SYNTAX_ERROR = '-ERR syntax error\r\n';

/** Normalizes the format of the numbers in a reply. */
export function withShortNumbers(reply: string): string {
  return reply
    .replaceAll(/(?<=^|\n)\$\d+\r\n(-?\d[\d.]*(e[+-]?\d+)?)\r\n/g, (_, number: string) =>
      short(number),
    )
    .replaceAll(/(?<=^|\n),(-?\d[\d.]*(e[+-]?\d+)?)\r\n/g, (_, number: string) => short(number));
}

function short(number: string): string {
  return `,${Number(number)}\r\n`;
}

/** Storage details and timestamps of a stream. Redis 7.0 also reports fewer consumer fields. */
export const VARYING =
  /\$\d+\r\n(radix-tree-keys|radix-tree-nodes|seen-time|active-time|inactive)\r\n:-?\d+\r\n|[*%]\d+\r\n|:\d{13}\r\n/g;

const withoutCounters = (reply: string): string =>
  reply.replaceAll(VARYING, '').replaceAll(/\n(?:lag|entries-read)\r\n[^\r]*/g, '');

/** The total lag of all groups. An unknown one counts as large. */
const lagOf = (reply: string): number =>
  [...reply.matchAll(/\nlag\r\n(?::(\d+))?/g)].reduce((sum, [, lag = 1e9]) => sum + Number(lag), 0);

export const DIFFERENCES: readonly MeantDifference[] = [
  {
    commands: ['bitcount', 'bitpos'],
    redis: 'If the key is missing, wrong arguments are ignored: the reply is `0` or `-1`.',
    ours: 'Wrong arguments are always an error.',
    reason: 'As in Redis 7.2.',
    example: [['BITCOUNT', 'missing', 'one', 'two']],
    covers: (redis, ours) =>
      /^:(0|-1)\r\n$/.test(redis) && (ours === NOT_INTEGER || ours === SYNTAX_ERROR),
  },
  {
    commands: ['setbit', 'getbit', 'bitfield', 'bitfield_ro'],
    redis: 'A bit beyond `proto-max-bulk-len` is out of range.',
    ours: 'The same, and the error names the setting.',
    reason: 'The default is 64 MiB here, and 512 MiB in Redis.',
    example: [['GETBIT', 'key', '4294967295']],
    covers: (redis, ours) =>
      redis.startsWith('-ERR bit offset') && ours.endsWith(' (proto-max-bulk-len)\r\n'),
  },
  {
    commands: ['client|kill'],
    redis: '`MAXAGE` is unknown.',
    ours: '`MAXAGE` closes connections that are older.',
    reason: 'As in Redis 7.4.',
    example: [['CLIENT', 'KILL', 'MAXAGE', '100000']],
    statesPart: true,
    covers: (redis, _ours, request) =>
      redis === SYNTAX_ERROR && request.some((word) => word.toUpperCase() === 'MAXAGE'),
  },
  {
    commands: ['dump'],
    redis: 'Values of more than 20 bytes are compressed if that makes them shorter.',
    ours: 'Values are not compressed. Each server restores what the other dumps, except that Valkey refuses hashes with field TTLs. A stream of Redis 8.6 or later loses its `IDMP` state.',
    reason: 'Compression costs CPU time, and dumps are not stored.',
    example: [
      ['SETRANGE', 'key', '99', 'x'],
      ['DUMP', 'key'],
    ],
    covers: (redis, ours) =>
      /^\$\d+\r\n\0\xc3/.test(redis) && /^\$\d+\r\n\0[^\xc0-\xc3]/.test(ours),
  },
  {
    commands: ['cluster', 'readonly', 'readwrite', 'asking'],
    redis: 'A server without `cluster-enabled` refuses them.',
    ours:
      'A standalone node answers as a one-node cluster. `INFO` reports `cluster_enabled:0`, except ' +
      'that a bare `INFO` in database 0 reports 1 to redis-py up to 5.0 and to clients without a library name.',
    reason:
      'The same cluster client works with one node or many. Those of old redis-py require the 1.',
    example: [['CLUSTER', 'KEYSLOT', 'key']],
    covers: (redis) => redis === '-ERR This instance has cluster support disabled\r\n',
  },
  {
    commands: ['client|setinfo', 'client|no-touch', 'cluster|myshardid'],
    redis: 'Not supported.',
    ours: 'Supported.',
    reason: 'As in Redis 7.2.',
    example: [['CLIENT', 'SETINFO', 'LIB-NAME', 'name']],
    covers: (redis) => redis.startsWith('-ERR unknown subcommand '),
  },
  {
    commands: ['command|getkeys', 'command|getkeysandflags'],
    redis: 'They need at least two arguments.',
    ours: 'They need one, the name of a command.',
    reason: 'As in Redis 7.2.',
    example: [['COMMAND', 'GETKEYS', 'GET']],
    covers: (redis, ours, request) =>
      request.length === 3 &&
      redis.startsWith("-ERR wrong number of arguments for 'command|getkeys") &&
      ours.startsWith('-ERR '),
  },
  {
    commands: ['client|tracking'],
    redis: 'In RESP2 without `REDIRECT` it is accepted, but no invalidation messages are sent.',
    ours: 'It is refused.',
    reason: 'Without invalidations, the client would use stale values.',
    example: [['CLIENT', 'TRACKING', 'ON']],
    statesPart: true,
    covers: (_redis, ours) => ours.startsWith('-ERR CLIENT TRACKING needs RESP3'),
  },
  {
    commands: ['set'],
    redis: '`IFEQ`, `IFNE`, `IFDEQ` and `IFDNE` are unknown.',
    ours: 'They are conditions on the current value.',
    reason: 'As in Redis 8.4.',
    example: [['SET', 'key', 'value', 'IFEQ', 'other']],
    statesPart: true,
    covers: (redis, _ours, request) =>
      redis === SYNTAX_ERROR && request.some((word) => /^IFD?(EQ|NE)$/i.test(word)),
  },
  {
    commands: ['bitop'],
    redis: '`DIFF`, `DIFF1`, `ANDOR` and `ONE` are unknown.',
    ours: 'They are supported.',
    reason: 'As in Redis 8.2.',
    example: [['BITOP', 'ONE', 'target', 'a', 'b']],
    statesPart: true,
    covers: (redis, _ours, request) =>
      redis === SYNTAX_ERROR && /^(DIFF1?|ANDOR|ONE)$/i.test(request[1]),
  },
  {
    commands: ['save', 'bgsave', 'bgrewriteaof'],
    redis: 'They save the data to disk.',
    ours: 'They are refused.',
    reason: 'There are no snapshots. Use replicas, a warm restart or `cachectl export`.',
    example: [['SAVE']],
    covers: (_redis, ours) => ours.includes('persistence is not supported'),
  },
  {
    commands: ['function|dump'],
    redis: 'The code is compressed.',
    ours: 'It is not. Each server restores what the other dumps.',
    reason: 'As for `DUMP`.',
    example: [
      [
        'FUNCTION',
        'LOAD',
        'REPLACE',
        `#!lua name=a\nredis.register_function('a', function() end)${' '.repeat(99)}`,
      ],
      ['FUNCTION', 'DUMP'],
    ],
    covers: (redis, ours) => /^\$\d+\r\n\xf5\xc3/.test(redis) && /^\$\d+\r\n\xf5[^\xc3]/.test(ours),
  },
  {
    commands: ['object|encoding'],
    redis:
      'It depends on the last command: `raw` after `APPEND`, `SETRANGE` and `SETBIT`, `embstr` for an ' +
      'integer after `INCRBYFLOAT`.',
    ours: 'It depends on the value: `int` for a 64-bit integer, `embstr` up to 44 bytes, else `raw`.',
    reason: 'All values are stored in the same way. The reply exists for compatibility with tools.',
    example: [
      ['SET', 'key', 'a'],
      ['APPEND', 'key', 'b'],
      ['OBJECT', 'ENCODING', 'key'],
    ],
    covers: (redis, ours) => redis === '$3\r\nraw\r\n' || (isEmbedded(redis) && isInteger(ours)),
  },
  {
    commands: ['object|encoding'],
    redis: 'A small set of strings is a `hashtable`, and a small list a `quicklist`.',
    ours: 'Both are a `listpack`.',
    reason: 'As in Redis 7.2.',
    example: [
      ['SADD', 'members', 'member'],
      ['OBJECT', 'ENCODING', 'members'],
    ],
    covers: (redis, ours) =>
      /^\$9\r\n(hashtable|quicklist)\r\n$/.test(redis) && ours === '$8\r\nlistpack\r\n',
  },
  {
    commands: ['hscan'],
    redis: '`NOVALUES` is a syntax error.',
    ours: '`NOVALUES` returns only the fields.',
    reason: 'As in Redis 7.4.',
    example: [
      ['HSET', 'scanned', 'field', 'value'],
      ['HSCAN', 'scanned', '0', 'NOVALUES'],
    ],
    covers: (redis, _, request) =>
      redis === SYNTAX_ERROR && request.some((word) => word.toUpperCase() === 'NOVALUES'),
  },
  {
    commands: ['lpos'],
    redis: 'The lowest 64-bit integer is accepted as `RANK`.',
    ours: 'It is out of range.',
    reason: 'As in Redis 8.8.',
    example: [['LPOS', 'missing', 'a', 'RANK', '-9223372036854775808']],
    covers: (_, ours, request) =>
      request.includes('-9223372036854775808') && ours.startsWith('-ERR value is out of range'),
  },
  {
    commands: ['xsetid'],
    redis: 'An id below the last entry and the highest deleted id is refused for the former.',
    ours: 'It is refused for the latter.',
    reason: 'As in Redis 8.8.',
    example: [
      ['XADD', 'renumbered', '3-0', 'field', 'value'],
      ['XSETID', 'renumbered', '6', 'MAXDELETEDID', '6'],
      ['XSETID', 'renumbered', '1'],
    ],
    covers: (redis, ours) =>
      redis.endsWith('top item\r\n') && ours.endsWith('current max_deleted_entry_id\r\n'),
  },
  {
    commands: ['zrank', 'zrevrank'],
    redis: '`WITHSCORE` is unknown.',
    ours: '`WITHSCORE` adds the score to the rank.',
    reason: 'As in Redis 7.2.',
    example: [
      ['ZADD', 'ranked', '1', 'member'],
      ['ZRANK', 'ranked', 'member', 'WITHSCORE'],
    ],
    covers: (redis) => redis.startsWith('-ERR wrong number of arguments'),
  },
  {
    commands: [
      ...['zscore', 'zmscore', 'zincrby', 'zadd', 'zrange', 'zrevrange', 'zrangebyscore'],
      ...['zrevrangebyscore', 'zpopmin', 'zpopmax', 'zmpop', 'bzpopmin', 'bzpopmax', 'bzmpop'],
      ...['zunion', 'zinter', 'zdiff'],
    ],
    redis: 'Scores have 17 digits: `0.10000000000000001`. There is a `-0`.',
    ours: 'Scores use the shortest form: `0.1`. `-0` is `0`.',
    reason: 'As in Redis 8.8.',
    example: [
      ['ZADD', 'scored', '0.1', 'member'],
      ['ZSCORE', 'scored', 'member'],
    ],
    covers: (redis, ours) => withShortNumbers(redis) === withShortNumbers(ours),
  },
  {
    commands: [
      ...['xadd', 'xdel', 'xtrim', 'xsetid', 'xrange', 'xrevrange', 'xread', 'xreadgroup'],
      ...['xgroup', 'xack', 'xpending', 'xclaim', 'xautoclaim'],
    ],
    redis: 'An id ends at its first NUL byte.',
    ours: 'Such an id is invalid.',
    reason: 'Input is never silently truncated.',
    example: [['XADD', 'stream', '1\0', 'field', 'value']],
    statesPart: true,
    covers: (_redis, ours, request) =>
      request.some((word) => word.includes('\0')) &&
      /^-ERR (Invalid stream ID|Unrecognized XCLAIM option) /.test(ours),
  },
  {
    commands: ['xadd'],
    redis: 'If `5-*` finds no higher number, the error says that elements are too large.',
    ours: 'It says that the id is not above the last one.',
    reason: 'As in Redis 7.2.',
    example: [
      ['XADD', 'ended', '5-18446744073709551615', 'field', 'value'],
      ['XADD', 'ended', '5-*', 'field', 'value'],
    ],
    covers: (redis, ours) =>
      redis.startsWith('-ERR Elements are too large') && ours.startsWith('-ERR The ID specified'),
  },
  {
    commands: ['xinfo|groups'],
    redis: '`XCLAIM` and `XAUTOCLAIM` add a consumer to the group if there is an entry for it.',
    ours: 'They always add it.',
    reason: 'As in Redis 7.2.',
    example: [
      ['XGROUP', 'CREATE', 'claimed', 'group', '0', 'MKSTREAM'],
      ['XAUTOCLAIM', 'claimed', 'group', 'consumer', '0', '0'],
      ['XINFO', 'GROUPS', 'claimed'],
    ],
    covers: (redis, ours) => redis.replace(':0', ':1') === ours,
  },
  {
    commands: ['xinfo|groups', 'xinfo|stream'],
    redis: "A group's `lag` and `entries-read` ignore that undelivered entries were trimmed.",
    ours: 'Such entries count as read.',
    reason: 'As in Redis 8.8.',
    example: [
      ['XGROUP', 'CREATE', 'trimmed', 'group', '0', 'MKSTREAM'],
      ['XADD', 'trimmed', '1', 'field', 'value'],
      ['XREADGROUP', 'GROUP', 'group', 'consumer', 'STREAMS', 'trimmed', '>'],
      ['XADD', 'trimmed', '2', 'field', 'value'],
      ['XADD', 'trimmed', 'MAXLEN', '1', '3', 'field', 'value'],
      ['XINFO', 'GROUPS', 'trimmed'],
    ],
    covers: (redis, ours) =>
      lagOf(ours) < lagOf(redis) && withoutCounters(redis) === withoutCounters(ours),
  },
  {
    commands: ['xread'],
    redis: 'The id `+` is invalid.',
    ours: '`+` reads the last entry.',
    reason: 'As in Redis 7.4.',
    example: [
      ['XADD', 'read', '1', 'field', 'value'],
      ['XREAD', 'STREAMS', 'read', '+'],
    ],
    covers: (redis, _ours, request) =>
      redis.startsWith('-ERR Invalid stream ID') && request.includes('+'),
  },
  {
    commands: ['xread', 'xreadgroup'],
    redis: 'If ids are missing, the error mentions `XREAD` and `$`.',
    ours: 'It names the command, and `>` for `XREADGROUP`.',
    reason: 'As in Redis 7.2.',
    example: [['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'one', 'other', '>']],
    covers: (redis, ours) =>
      redis.startsWith('-ERR Unbalanced ') && ours.startsWith('-ERR Unbalanced '),
  },
  {
    commands: ['memory|usage'],
    redis: 'An expired key may still have a size.',
    ours: 'An expired key does not exist.',
    reason: 'Consistent with all other commands.',
    example: [
      ['SET', 'key', 'value', 'PXAT', '1'],
      ['MEMORY', 'USAGE', 'key'],
    ],
    covers: (redis, ours) => redis.startsWith(':') && (ours === '$-1\r\n' || ours === '_\r\n'),
  },
  {
    commands: ['cluster|countkeysinslot', 'cluster|getkeysinslot'],
    redis: 'Expired keys may still be counted and listed.',
    ours: 'An expired key does not exist.',
    reason: 'Consistent with all other commands.',
    example: [
      ['SET', '', 'in slot 0', 'PXAT', '1'],
      ['CLUSTER', 'COUNTKEYSINSLOT', '0'],
    ],
    isOfCluster: true,
    covers: (redis, ours) =>
      redis.startsWith(':')
        ? ours.startsWith(':') && Number(ours.slice(1)) < Number(redis.slice(1))
        : areSomeOf(redis, ours),
  },
  {
    commands: ['scan', 'hscan', 'sscan', 'zscan'],
    redis: 'A cursor or option ends at its first NUL byte.',
    ours: 'NUL is a byte like any other.',
    reason: 'Input is never silently truncated.',
    example: [['SCAN', '0\0x']],
    covers: (redis, ours, request) =>
      request.some((word) => word.includes('\0')) &&
      redis !== ours &&
      ours === '-ERR invalid cursor\r\n',
  },
  {
    commands: ['eval', 'evalsha', 'eval_ro', 'evalsha_ro'],
    redis: 'If a script calls an unknown command, the error does not name it.',
    ours: 'The error names it.',
    reason: 'Many libraries run scripts that their users never see.',
    example: [['EVAL', "return redis.call('NOSUCH')", '0']],
    covers: (redis, ours) =>
      redis === ours.replace(/^(-ERR Unknown Redis command) '[^']*'/, '$1') && redis !== ours,
  },
  {
    commands: ['eval', 'evalsha', 'eval_ro', 'evalsha_ro'],
    redis: 'Lua numbers are passed to commands with 17 digits, and large ones with an exponent.',
    ours: 'They use the shortest exact form, and integers are written in full.',
    reason: 'As in Redis 7.4.',
    example: [['EVAL', "return redis.call('ECHO', 0.1)", '0']],
    covers: (redis, ours) =>
      redis.startsWith('$') && Number(redis.split('\r\n')[1]) === Number(ours.split('\r\n')[1]),
  },
  {
    commands: ['eval', 'evalsha', 'eval_ro', 'evalsha_ro'],
    redis: 'Scripts have no `os`.',
    ours: '`os.clock` is available.',
    reason: 'As in Redis 7.4.',
    example: [['EVAL', 'return os.clock() > 0', '0']],
    covers: (redis, ours) =>
      redis.includes("nonexistent global variable 'os'") && !ours.startsWith('-'),
  },
  {
    commands: ['eval', 'evalsha', 'eval_ro', 'evalsha_ro'],
    redis:
      'Settings made through `cjson`, `math.randomseed` and `collectgarbage` persist across scripts.',
    ours: 'They are reset after each script.',
    reason: 'One script must not change the results of another.',
    example: [
      ['EVAL', 'cjson.encode_number_precision(3)', '0'],
      ['EVAL', 'return cjson.encode(1 / 3)', '0'],
    ],
    covers: (redis, ours) => redis === '$5\r\n0.333\r\n' && ours === '$16\r\n0.33333333333333\r\n',
  },
  {
    commands: ['exec'],
    redis: 'After an unknown command, the error says that there were errors.',
    ours: 'The error also names the command.',
    reason: 'Many libraries show only this error to their users.',
    example: [['MULTI'], ['NOSUCH'], ['EXEC']],
    covers: (redis, ours) =>
      redis === ours.replace(/: unknown command '.*'(?=\.\r\n$)/, '') && redis !== ours,
  },
  {
    commands: ['config|set'],
    redis: 'It changes nearly all parameters.',
    ours:
      'Parameters without an effect here can only be set to the value they have: `hz`, `save`, ' +
      '`appendonly`, `repl-backlog-size`, `client-output-buffer-limit` ' +
      'and others. The error says what to do instead.',
    reason: 'Accepting a value without applying it would mislead.',
    example: [['CONFIG', 'SET', 'hz', '20']],
    statesPart: true,
    covers: (redis, ours) =>
      redis === '+OK\r\n' && ours.includes(" - can't set immutable config: "),
  },
  {
    commands: ['pexpiretime', 'pttl'],
    redis: 'Expiry times are 64-bit integers.',
    ours: 'From the year 287396 on, they are rounded.',
    reason: 'Times are doubles, which are exact until then.',
    example: [
      ['SET', 'key', 'value', 'PXAT', '9007199254740993'],
      ['PEXPIRETIME', 'key'],
    ],
    covers: (redis, ours) =>
      redis !== ours &&
      Number(redis.slice(1)) > 2 ** 53 - 1 &&
      Math.abs(Number(redis.slice(1)) / Number(ours.slice(1)) - 1) < 2 ** -50,
  },
];

function isEmbedded(reply: string): boolean {
  return reply === '$6\r\nembstr\r\n';
}

function isInteger(reply: string): boolean {
  return reply === '$3\r\nint\r\n';
}

/** Whether both are arrays, and the second is a proper subset of the first. */
function areSomeOf(all: string, some: string): boolean {
  if (!all.startsWith('*') || !some.startsWith('*')) return false;
  const [more, fewer] = [all, some].map((reply) =>
    elementsOf(Buffer.from(reply, 'latin1')).map((element) => element.toString('latin1')),
  );
  return fewer.length < more.length && fewer.every((element) => more.includes(element));
}

/** The difference that explains two replies, if any does. */
export function meantDifference(
  command: string,
  redis: Buffer,
  ours: Buffer,
  request: readonly Uint8Array[],
): MeantDifference | undefined {
  const words = request.map((part) => Buffer.from(part).toString('latin1'));
  return DIFFERENCES.find(
    (difference) =>
      (difference.commands.includes(command) ||
        difference.commands.includes(command.split('|')[0])) &&
      difference.covers(redis.toString('latin1'), ours.toString('latin1'), words),
  );
}
