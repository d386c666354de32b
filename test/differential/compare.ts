/** When two replies to the same request count as equal. */
import { elementsOf } from '../harness/wire-client.ts';
import { meantDifference, VARYING, withShortNumbers } from './differences.ts';

/** Whether two non-error replies to a request are equivalent. */
type Rule = (redis: Buffer, ours: Buffer, request: readonly Uint8Array[]) => boolean;

const TIME_TOLERANCE_MS = 2000;
/** No key in a comparison reaches this age. */
const AGE_SECONDS_MAX = 600n;

/** Commands whose correct replies are not fully determined by the earlier requests. */
const RULES: Readonly<Record<string, Rule>> = {
  hgetall: pairsInAnyOrder,
  hkeys: inAnyOrder,
  hvals: inAnyOrder,
  hscan: alikeElementScan,
  hrandfield: asMany,
  smembers: inAnyOrder,
  sinter: inAnyOrder,
  sunion: inAnyOrder,
  sdiff: inAnyOrder,
  sscan: alikeElementScan,
  zscan: alikeElementScan,
  zrandmember: asMany,
  xpending: alikePending,
  'xinfo|stream': alikeStreamInfo,
  srandmember: asMany,
  spop: asMany,
  dump: bothOrNeitherNull,
  ttl: (redis, ours) => near(redis, ours, 2),
  expiretime: (redis, ours) => near(redis, ours, 2),
  pttl: (redis, ours) => near(redis, ours, TIME_TOLERANCE_MS),
  pexpiretime: (redis, ours) => near(redis, ours, TIME_TOLERANCE_MS),
  keys: inAnyOrder,
  'cluster|getkeysinslot': alikeKeysInSlot,
  scan: alikeScan,
  randomkey: bothOrNeitherNull,
  'object|idletime': alikeIdleTime,
  'memory|usage': bothOrNeitherNull,
};

/** Commands that describe the server, for which only the reply type is compared. */
const SAME_KIND: ReadonlySet<string> = new Set([
  ...['hello', 'time', 'info', 'command', 'lastsave'],
  ...['client|id', 'client|info', 'client|list', 'client|help', 'config|get', 'config|help'],
  ...['command|count', 'command|docs', 'command|info', 'command|list', 'command|help'],
  ...['slowlog|get', 'slowlog|len', 'slowlog|help', 'latency|histogram', 'latency|doctor'],
  ...['cluster|slots', 'cluster|shards', 'cluster|nodes', 'cluster|info', 'cluster|links'],
  ...['cluster|myid', 'cluster|help', 'acl|cat', 'acl|help', 'pubsub|help', 'script|help'],
  ...[
    'acl|genpass',
    'module|help',
    'function|help',
    'latency|help',
    'memory|doctor',
    'memory|stats',
    'memory|help',
    'object|help',
    'xinfo|consumers',
    'xinfo|help',
    'xgroup|help',
  ],
]);

/** Commands that remove random elements. */
const DRAWS: ReadonlySet<string> = new Set(['spop']);

/** The result of comparing two replies. */
export type Verdict =
  | { readonly kind: 'alike' }
  /** An intended difference. */
  | { readonly kind: 'meant' }
  /** Acceptable, but the states diverge, so later replies cannot be compared. */
  | { readonly kind: 'states-part' }
  | { readonly kind: 'different'; readonly words: string };

const ALIKE: Verdict = { kind: 'alike' };

/** After this error, Redis 7.0 may still execute the command and send a second reply. */
const REPLIES_AGAIN = /^-ERR Prefix '[^]*' overlaps with another provided prefix /;

/** If nothing is claimed, Redis 7.0 does not create the consumer. */
const CLAIMS_NOTHING = /^xclaim \*0\r\n|^xautoclaim \*3\r\n\$\d+\r\n[\d-]+\r\n\*0\r\n/;

/** Redis 7.0 stores such a key until it notices the expiry. Redis 8.8 stores nothing. */
export function setsExpiredKey([name, ...rest]: readonly string[]): boolean {
  const isPast = (unit: string, time: number): boolean =>
    /^[ep]xat$/i.test(unit) &&
    time > 0 &&
    time * (/^e/i.test(unit) ? 1000 : 1) <= Date.now() - 60_000;
  return /^set$/i.test(name) && rest.some((unit, at) => isPast(unit, Number(rest[at + 1])));
}

/** A proxy refuses cross-slot requests, and atomic requests that span several nodes. */
const OF_SEVERAL_NODES =
  /^-(ERR (BY|GET) option of SORT denied|CROSSSLOT Keys in request|CROSSSLOT .* hash tag|ERR .* in a transaction through a proxy|EXECABORT .* in a transaction with keys)/;

export function compareReplies(
  request: readonly Uint8Array[],
  redis: Buffer,
  ours: Buffer,
): Verdict {
  const name = word(request[0]);
  if (redis.equals(ours)) {
    const text = redis.toString('latin1');
    const statesPart =
      REPLIES_AGAIN.test(text) ||
      CLAIMS_NOTHING.test(`${name} ${text}`) ||
      (!isError(redis) && setsExpiredKey(request.map(word)));
    return statesPart ? { kind: 'states-part' } : ALIKE;
  }
  const fullName = `${name}|${request.length > 1 ? word(request[1]) : ''}`;
  const rule = RULES[fullName] ?? RULES[name];
  const isRuled = rule !== undefined && !isError(redis) && !isError(ours);
  if (isRuled && rule(redis, ours, request))
    return DRAWS.has(name) ? { kind: 'states-part' } : ALIKE;
  const isAbout = SAME_KIND.has(name) || SAME_KIND.has(fullName);
  if (isAbout && redis[0] === ours[0] && !isError(redis)) return ALIKE;
  // Only a proxy returns these errors.
  if (OF_SEVERAL_NODES.test(ours.toString('latin1'))) return { kind: 'states-part' };
  const meant = meantDifference(fullName, redis, ours, request);
  if (meant !== undefined) return { kind: meant.statesPart ? 'states-part' : 'meant' };
  return { kind: 'different', words: `redis: ${show(redis)}\nours:  ${show(ours)}` };
}

function word(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1').toLowerCase();
}

function isError(reply: Buffer): boolean {
  return reply[0] === 0x2d;
}

function isNull(reply: Buffer): boolean {
  return reply.equals(Buffer.from('$-1\r\n')) || reply.equals(Buffer.from('_\r\n'));
}

function integerIn(reply: Buffer): bigint | undefined {
  const text = reply.toString('latin1');
  return /^:-?\d+\r\n$/.test(text) ? BigInt(text.slice(1, -2)) : undefined;
}

function near(redis: Buffer, ours: Buffer, tolerance: number): boolean {
  const left = integerIn(redis);
  const right = integerIn(ours);
  if (left === undefined || right === undefined || left < 0n || right < 0n) return false;
  const distance = left > right ? left - right : right - left;
  return distance <= BigInt(tolerance);
}

/** The `IDLETIME` of a `RESTORE` has no effect here, as docs/differences.md says. */
function alikeIdleTime(redis: Buffer, ours: Buffer): boolean {
  return near(redis, ours, 5) || (integerIn(redis) ?? 0n) > AGE_SECONDS_MAX;
}

function inAnyOrder(redis: Buffer, ours: Buffer): boolean {
  return sorted(redis) === sorted(ours);
}

function sorted(reply: Buffer): string {
  return elementsOf(reply)
    .map((element) => element.toString('latin1'))
    .toSorted()
    .join();
}

function pairsInAnyOrder(redis: Buffer, ours: Buffer): boolean {
  return pairsOf(redis) === pairsOf(ours);
}

function pairsOf(reply: Buffer): string {
  const elements = elementsOf(reply).map((element) => element.toString('latin1'));
  return elements
    .flatMap((name, at) => (at % 2 === 0 ? [`${name}=${elements[at + 1]}`] : []))
    .toSorted()
    .join();
}

/** For random elements, only the count is compared. */
function asMany(redis: Buffer, ours: Buffer): boolean {
  if (redis[0] !== ours[0]) return false;
  return redis[0] !== 0x2a || elementsOf(redis).length === elementsOf(ours).length;
}

/** Elements are compared only if both scans are complete. */
function alikeElementScan(redis: Buffer, ours: Buffer, request: readonly Uint8Array[]): boolean {
  const [redisCursor, redisElements] = elementsOf(redis);
  const [ourCursor, ourElements] = elementsOf(ours);
  const end = Buffer.from('$1\r\n0\r\n');
  if (!redisCursor.equals(end) || !ourCursor.equals(end)) return true;
  return word(request[0]) === 'sscan'
    ? inAnyOrder(redisElements, ourElements)
    : pairsInAnyOrder(inShort(redisElements), inShort(ourElements));
}

/** Ignores the idle times of the entries, which differ by milliseconds. */
function alikePending(redis: Buffer, ours: Buffer): boolean {
  const [theirs, own] = [redis, ours].map((reply) =>
    elementsOf(reply).map((entry) => elementsOf(entry).map(String).toSpliced(2, 1).join()),
  );
  return theirs.join() === own.join();
}

function alikeStreamInfo(redis: Buffer, ours: Buffer): boolean {
  const [theirs, own] = [redis, ours].map((reply) =>
    reply.toString('latin1').replaceAll(VARYING, ''),
  );
  return theirs === own;
}

/** Normalizes scores to their shortest form. */
function inShort(reply: Buffer): Buffer {
  return Buffer.from(withShortNumbers(reply.toString('latin1')), 'latin1');
}

/** If the count truncates the result, any subset of the keys is acceptable. */
function alikeKeysInSlot(redis: Buffer, ours: Buffer, request: readonly Uint8Array[]): boolean {
  const wanted = Number(word(request[3]));
  const counts = [redis, ours].map((reply) => elementsOf(reply).length);
  return inAnyOrder(redis, ours) || (counts[0] === wanted && counts[1] === wanted);
}

/** Keys are compared only if both scans start and end at cursor 0. */
function alikeScan(redis: Buffer, ours: Buffer, request: readonly Uint8Array[]): boolean {
  const [redisCursor, redisKeys] = elementsOf(redis);
  const [ourCursor, ourKeys] = elementsOf(ours);
  const end = Buffer.from('$1\r\n0\r\n');
  if (Number(word(request[1])) !== 0) return true;
  if (!redisCursor.equals(end) || !ourCursor.equals(end)) return true;
  return inAnyOrder(redisKeys, ourKeys);
}

function bothOrNeitherNull(redis: Buffer, ours: Buffer): boolean {
  return isNull(redis) === isNull(ours);
}

function show(reply: Buffer): string {
  return JSON.stringify(reply.toString('latin1'));
}
