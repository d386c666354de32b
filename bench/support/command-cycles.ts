/**
 * For each command with a key, a cycle of requests that uses it and leaves the data as it was.
 *
 * In a request, `@name` is a key, `$n` the size of the data, `$half` half of that, `$m` the member in the
 * middle, and `$v` a value of `$n` times ten bytes.
 */

const lines = (text: string): string[] => text.trim().split(/\s*\n\s*/);

const STRINGS = lines(`
  GET @s
  SET @new $v
  SET @new $v EX 100
  SET @s $v XX GET
  SETNX @s v
  SETEX @new 100 $v
  PSETEX @new 100000 $v
  GETSET @s $v
  SET @new $v; GETDEL @new
  GETEX @s EX 1000; PERSIST @s
  STRLEN @s
  MGET @s @s2 @n
  MSET @new $v @new2 $v
  MSETNX @s v @s2 v
  MSETEX 2 @new $v @new2 $v EX 100
  APPEND @s 0123456789
  GETRANGE @s $half $n
  SUBSTR @s 0 9
  SETRANGE @s $half 0123456789
  INCR @n; DECR @n
  INCRBY @n 5; DECRBY @n 5
  INCRBYFLOAT @f 0.25
  INCREX @n
  DIGEST @s
  DELEX @s IFEQ other
  DELIFEQ @s other
  LCS @n @f
  GETBIT @s $n
  SETBIT @s $n 0; SETBIT @s $n 1
  BITCOUNT @s
  BITPOS @zeros 1
  BITFIELD @s INCRBY u8 $n 1 GET u16 0
  BITFIELD_RO @s GET u16 $n
  BITOP XOR @new @s @s2
`);

const KEYS = lines(`
  SET @new v; DEL @new
  SET @new v; UNLINK @new
  EXISTS @s
  TOUCH @s
  TYPE @h
  RENAME @s @new; RENAMENX @new @s
  RENAME @h @new; RENAME @new @h
  COPY @s @new REPLACE
  COPY @z @new REPLACE
  EXPIRE @s 1000; PEXPIRE @s 2000000
  EXPIREAT @h 4000000000; PEXPIREAT @h 4100000000000
  TTL @s; PTTL @s
  EXPIRETIME @s; PEXPIRETIME @s
  DUMP @s
  DUMP @h
  DUMP @x
  OBJECT ENCODING @h
  MEMORY USAGE @h
`);

const HASHES = lines(`
  HSET @h $m value
  HMSET @h $m value a b
  HSETNX @h new v; HDEL @h new
  HGET @h $m
  HMGET @h $m $m none
  HGETALL @h
  HKEYS @h
  HVALS @h
  HLEN @h
  HSTRLEN @h $m
  HEXISTS @h $m
  HINCRBY @h count 1
  HINCRBYFLOAT @h sum 0.25
  HEXPIRE @h 1000 FIELDS 1 $m; HPERSIST @h FIELDS 1 $m
  HPEXPIRE @h 1000000 FIELDS 1 $m; HPEXPIREAT @h 4100000000000 FIELDS 1 $m
  HEXPIREAT @h 4000000000 FIELDS 1 $m; HTTL @h FIELDS 1 $m; HPTTL @h FIELDS 1 $m
  HEXPIRETIME @h FIELDS 1 $m; HPEXPIRETIME @h FIELDS 1 $m
  HSETEX @h EX 1000 FIELDS 1 new v; HGETDEL @h FIELDS 1 new
  HGETEX @h EX 1000 FIELDS 1 $m
  HRANDFIELD @h 5 WITHVALUES
  HSCAN @h 0 COUNT 10
`);

const SETS = lines(`
  SADD @t new; SREM @t new
  SCARD @t
  SISMEMBER @t $m
  SMISMEMBER @t $m $m none
  SMEMBERS @t
  SMOVE @t @new $m; SMOVE @new @t $m
  SINTER @t @t2
  SUNION @t @t2
  SDIFF @t @t2
  SINTERSTORE @new @t @t2
  SUNIONSTORE @new @t @t2
  SDIFFSTORE @new @t @t2
  SINTERCARD 2 @t @t2
  SRANDMEMBER @t
  SRANDMEMBER @t 5
  SADD @new a b; SPOP @new
  SSCAN @t 0 COUNT 10
`);

const SORTED_SETS = lines(`
  ZADD @z $half new; ZREM @z new
  ZINCRBY @z 2.5 $m; ZINCRBY @z -2.5 $m
  ZCARD @z
  ZSCORE @z $m
  ZMSCORE @z $m $m none
  ZRANK @z $m; ZREVRANK @z $m
  ZRANGE @z 0 -1 WITHSCORES
  ZREVRANGE @z 0 9
  ZRANGEBYSCORE @z $half +inf LIMIT 0 5
  ZREVRANGEBYSCORE @z $half -inf LIMIT 0 5
  ZRANGEBYLEX @lex [$m + LIMIT 0 5
  ZREVRANGEBYLEX @lex [$m - LIMIT 0 5
  ZRANGESTORE @new @z 0 -1
  ZCOUNT @z 1 $half
  ZLEXCOUNT @lex - [$m
  ZADD @z -1 new; ZREMRANGEBYRANK @z 0 0
  ZADD @z -1 new; ZREMRANGEBYSCORE @z -inf -1
  ZADD @lex 0 a; ZREMRANGEBYLEX @lex - [a
  ZADD @z -1 new; ZPOPMIN @z
  ZADD @z 1e9 new; ZPOPMAX @z
  ZADD @z -1 new; ZMPOP 1 @z MIN
  ZADD @z -1 new; BZPOPMIN @z 1
  ZADD @z 1e9 new; BZPOPMAX @z 1
  ZADD @z -1 new; BZMPOP 1 1 @z MIN
  ZUNION 2 @z @lex
  ZINTER 2 @z @lex
  ZDIFF 2 @z @t2
  ZUNIONSTORE @new 2 @z @lex
  ZINTERSTORE @new 2 @z @lex
  ZDIFFSTORE @new 2 @z @t2
  ZINTERCARD 2 @z @lex
  ZRANDMEMBER @z 5
  ZSCAN @z 0 COUNT 10
`);

const LISTS = lines(`
  LPUSH @l new; RPOP @l
  RPUSH @l new; LPOP @l
  LPUSHX @l new; BRPOP @l 1
  RPUSHX @l new; BLPOP @l 1
  LLEN @l
  LRANGE @l 0 -1
  LINDEX @l $half
  LSET @l $half new
  LINSERT @l BEFORE $m new; LREM @l 1 new
  LPUSH @l new; LTRIM @l 0 -2
  LPOS @l $m
  LMOVE @l @l LEFT RIGHT
  RPOPLPUSH @l @l
  BLMOVE @l @l LEFT RIGHT 1
  BRPOPLPUSH @l @l 1
  RPUSH @l new; LMPOP 1 @l LEFT
  RPUSH @l new; BLMPOP 1 1 @l LEFT
  SORT @l ALPHA LIMIT 0 5
  SORT_RO @t ALPHA
`);

const STREAMS = lines(`
  XADD @x MAXLEN $n * a 1
  XADD @x * a 1; XTRIM @x MAXLEN ~ $n
  XLEN @x
  XDEL @x 0-1
  XSETID @x 9000000-0
  XRANGE @x - +
  XREVRANGE @x $half - COUNT 5
  XREAD COUNT 5 STREAMS @x $half
  XADD @x * a 1; XREADGROUP GROUP g c NOACK STREAMS @x >
  XREADGROUP GROUP g c COUNT 5 STREAMS @x $half
  XACK @x g $half-0; XCLAIM @x g c 0 $half-0 FORCE JUSTID
  XPENDING @x g
  XPENDING @x g - + 5
  XPENDING @x g IDLE 600000 - + 5 c
  XAUTOCLAIM @x g c 0 $half COUNT 5
  XINFO STREAM @x
  XINFO GROUPS @x
`);

const HYPERLOGLOGS = lines(`
  PFADD @p $m
  PFADD @new a b c; DEL @new
  PFCOUNT @p
  PFCOUNT @p @p2
  PFMERGE @new @p @p2
`);

const POSITIONS = lines(`
  GEOADD @g 13 38 new; ZREM @g new
  GEOPOS @g $m
  GEOHASH @g $m
  GEODIST @g $m $m
  GEOSEARCH @g FROMMEMBER $m BYRADIUS 2 km ASC WITHDIST
  GEOSEARCH @g FROMMEMBER $m BYBOX 50 50 km COUNT 10
  GEOSEARCHSTORE @new @g FROMMEMBER $m BYRADIUS 2 km
  GEORADIUS @g 13 38 2 km; GEORADIUS_RO @g 13 38 2 km
  GEORADIUSBYMEMBER @g $m 2 km; GEORADIUSBYMEMBER_RO @g $m 2 km WITHCOORD
`);

export const CYCLES = [
  ...STRINGS,
  ...KEYS,
  ...HASHES,
  ...SETS,
  ...SORTED_SETS,
  ...LISTS,
  ...STREAMS,
  ...HYPERLOGLOGS,
  ...POSITIONS,
];

/** Commands with a key that have no cycle: Redis lacks them, or they need a payload or a subscriber. */
export const WITHOUT_CYCLE: ReadonlySet<string> = new Set([
  ...['lease.get', 'lease.set', 'lease.drop', 'clusterscan', 'restore', 'restore-asking'],
  ...['watch', 'move', 'ssubscribe', 'sunsubscribe', 'spublish'],
]);

export const TAG = '{t}';
const FILLED_TOGETHER = 1000;
const member = (at: number): string => `member:${String(at).padStart(9, '0')}`;

export function requestsOf(cycle: string, size: number): string[][] {
  const half = Math.floor(size / 2);
  return cycle
    .split('; ')
    .map((request) =>
      request
        .split(' ')
        .map((word) =>
          word === '$v'
            ? 'v'.repeat(size * 10)
            : word
                .replace('@', TAG)
                .replace('$half', `${half}`)
                .replace('$n', `${size}`)
                .replace('$m', member(half)),
        ),
    );
}

/** The requests that create the keys of a cycle. */
export function fillOf(cycle: string, size: number): string[][] {
  const batches = (start: readonly string[], of: (at: number) => string[]): string[][] =>
    Array.from({ length: Math.ceil(size / FILLED_TOGETHER) }, (_, batch) => {
      const first = batch * FILLED_TOGETHER;
      const length = Math.min(FILLED_TOGETHER, size - first);
      return [...start, ...Array.from({ length }, (__, at) => of(first + at)).flat()];
    });
  const string = (key: string): string[][] => [['SET', key, 'v'.repeat(size * 10)]];
  const fills: Record<string, (key: string) => string[][]> = {
    s: string,
    s2: string,
    zeros: (key) => [['SETBIT', key, `${size * 80}`, '1']],
    n: (key) => [['SET', key, '1000']],
    f: (key) => [['SET', key, '10.5']],
    h: (key) => batches(['HSET', key], (at) => [member(at), 'value']),
    t: (key) => batches(['SADD', key], (at) => [member(at)]),
    t2: (key) => batches(['SADD', key], (at) => [member(at * 2)]),
    z: (key) => batches(['ZADD', key], (at) => [`${at}`, member(at)]),
    lex: (key) => batches(['ZADD', key], (at) => ['0', member(at)]),
    l: (key) => batches(['RPUSH', key], (at) => [member(at)]),
    p: (key) => batches(['PFADD', key], (at) => [member(at)]),
    p2: (key) => batches(['PFADD', key], (at) => [member(at * 2)]),
    g: (key) =>
      batches(['GEOADD', key], (at) => [
        `${13 + (at % 317) / 100}`,
        `${38 + at / 31_700}`,
        member(at),
      ]),
    x: (key) => [
      ...Array.from({ length: size }, (_, at) => ['XADD', key, `${at + 1}-0`, 'a', '1']),
      ['XGROUP', 'CREATE', key, 'g', '0'],
      ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', key, '>'],
    ],
  };
  const names = new Set(Array.from(cycle.matchAll(/@(\w+)/g), ([, name]) => name));
  return [...names].flatMap((name) => [
    ['DEL', TAG + name],
    ...(name in fills ? fills[name](TAG + name) : []),
  ]);
}
