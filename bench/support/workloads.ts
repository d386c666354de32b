/** The workloads of the headline benchmark, as requests for redis-benchmark. */

/** redis-benchmark replaces this with a random number of twelve digits, below `keyCount`. */
const RANDOM = '__rand_int__';

export interface Workload {
  readonly name: string;
  /** `core` and `large` each have a geometric mean and a worst case. */
  readonly group: 'core' | 'sizes' | 'large' | 'tls';
  readonly keyCount: number;
  readonly request: readonly string[];
  /** Writes the data that `request` needs, before it is measured. */
  readonly fill?: readonly string[];
  /** Whether each request uses up what one `fill` has written. */
  readonly consumes?: true;
  /** Whether its data would grow from round to round, so that each round starts empty. */
  readonly grows?: true;
}

type Requests = Pick<Workload, 'keyCount' | 'request' | 'fill' | 'consumes' | 'grows'>;

const words = (text: string): string[] => text.split(' ');

/** The values of one size take at most this much, unless that leaves fewer than `KEYS_MIN` keys. */
const STRINGS_BYTES = 32_768_000;
const KEYS_MIN = 100;
const KEYS_MAX = 100_000;

function strings(valueBytes: number): Record<'set' | 'get' | 'mget', Requests> {
  const keyCount = Math.max(KEYS_MIN, Math.min(KEYS_MAX, Math.floor(STRINGS_BYTES / valueBytes)));
  const key = `k:${RANDOM}`;
  const fill = ['SET', key, 'x'.repeat(valueBytes)];
  return {
    set: { keyCount, request: fill },
    get: { keyCount, request: ['GET', key], fill },
    mget: { keyCount, request: ['MGET', ...Array<string>(10).fill(key)], fill },
  };
}

const [small, page] = [strings(100), strings(16_384)];
const hset = words(`HSET h f:${RANDOM} abcdefgh`);
const hsetSmall = words(`HSET s:${RANDOM} a 1 b ${RANDOM} c 3 d 4 e 5 f 6 g 7 h 8`);
const zadd = words(`ZADD z ${RANDOM} m:${RANDOM}`);
const lpush = words('LPUSH l abcdefgh');
const LIMITER =
  "local c=redis.call('incr',KEYS[1]) if c==1 then redis.call('pexpire',KEYS[1],60000) end " +
  "return {c,redis.call('pttl',KEYS[1])}";
const JSON_SCRIPT = 'local t=cjson.decode(ARGV[1]) t.n=t.n+1 return cjson.encode(t)';
const DOCUMENT = '{"n":1,"name":"abcdefgh","tags":["a","b","c"],"o":{"x":1.5,"y":true}}';

const CORE: Record<string, Requests> = {
  'SET 100 B': small.set,
  'GET 100 B': small.get,
  INCR: { keyCount: 100_000, request: ['INCR', `c:${RANDOM}`] },
  'MGET 10 × 100 B': small.mget,
  'SET 16 KB': page.set,
  'GET 16 KB': page.get,
  'HSET, 100,000 fields': { keyCount: 100_000, request: hset },
  'HGET, 100,000 fields': { keyCount: 100_000, request: words(`HGET h f:${RANDOM}`), fill: hset },
  'HSET of 8 fields': { keyCount: 20_000, request: hsetSmall },
  'HGETALL of 8 fields': { keyCount: 20_000, request: ['HGETALL', `s:${RANDOM}`], fill: hsetSmall },
  'SADD, 100,000 members': { keyCount: 100_000, request: words(`SADD set m:${RANDOM}`) },
  'ZADD, 100,000 members': { keyCount: 100_000, request: zadd },
  'ZRANGE of 10': { keyCount: 100_000, request: words('ZRANGE z 500 509 WITHSCORES'), fill: zadd },
  LPUSH: { keyCount: 1, request: lpush, grows: true },
  'LRANGE of 100': { keyCount: 1000, request: words('LRANGE l 0 99'), fill: lpush },
  RPOP: { keyCount: 1, request: words('RPOP l'), fill: lpush, consumes: true },
  'XADD MAXLEN ~': { keyCount: 1, request: words('XADD x MAXLEN ~ 10000 * a 1 b 2') },
  'EVAL rate limiter': { keyCount: 10_000, request: ['EVAL', LIMITER, '1', `r:${RANDOM}`] },
  'EVAL cjson': { keyCount: 1, request: ['EVAL', JSON_SCRIPT, '0', DOCUMENT] },
};

const SIZES = { '1 KB': 1024, '4 KB': 4096, '128 KB': 131_072, '1 MB': 1_048_576 };

export const WORKLOADS: readonly Workload[] = [
  ...Object.entries(CORE).map(([name, it]): Workload => ({ name, group: 'core', ...it })),
  ...Object.entries(SIZES).flatMap(([size, valueBytes]): Workload[] => {
    const { set, get, mget } = strings(valueBytes);
    const group = valueBytes >= SIZES['128 KB'] ? 'large' : 'sizes';
    return [
      { name: `SET ${size}`, group, ...set },
      { name: `GET ${size}`, group, ...get },
      { name: `MGET 10 × ${size}`, group, ...mget },
    ];
  }),
  { name: 'SET over TLS', group: 'tls', ...small.set },
  { name: 'GET over TLS', group: 'tls', ...small.get },
];
