/** What a request replies and leaves behind, in a form that is the same on each server. */
import { createHash } from 'node:crypto';
import type { CostCase, Words } from './costs.ts';

/** Sends requests, and returns the raw last reply. */
export type Ask = (requests: readonly Words[]) => Promise<string>;

export interface Outcome {
  readonly reply: string;
  /** One line for each key. */
  readonly keys: readonly string[];
}

/** The replies of these depend on chance, on the time or on how a value is stored. */
const UNREPEATABLE =
  /^(spop|.rand(member|field)|.scan|dump|object|memory|xinfo|xpending|lease|geo(pos|hash|dist))/;
/** These may reply in any order. */
const UNORDERED = /^(smembers|sunion|sinter|sdiff|hgetall|hkeys|hvals|geo)/;

const READS: Readonly<Record<string, (key: string) => Words>> = {
  string: (key) => ['GET', key],
  list: (key) => ['LRANGE', key, '0', '-1'],
  set: (key) => ['SMEMBERS', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  hash: (key) => ['HGETALL', key],
  stream: (key) => ['XRANGE', key, '-', '+'],
};

/** Returns the type and size of each key, at one moment. */
const SIZES = `
local reads = { string = 'STRLEN', list = 'LLEN', set = 'SCARD', zset = 'ZCARD', hash = 'HLEN', stream = 'XLEN' }
local lines = {}
for at, key in ipairs(KEYS) do
  local kind = redis.call('TYPE', key).ok
  lines[at] = kind .. ' ' .. (reads[kind] and redis.call(reads[kind], key) or 0)
end
return table.concat(lines, ',')`;

export const sizesRequest = (keys: readonly string[]): Words => [
  ...['EVAL_RO', SIZES, `${keys.length}`],
  ...keys,
];

function digest(reply: string, isOrdered: boolean): string {
  const lines = reply.split('\r\n');
  const text = (isOrdered ? lines : lines.toSorted()).join(' ');
  return text.length < 100 ? text : `${lines[0]} ${createHash('sha1').update(text).digest('hex')}`;
}

export async function describeKeys(ask: Ask, each: CostCase, keys: readonly string[]) {
  const sizes = (await ask([sizesRequest(keys)])).split('\r\n')[1].split(',');
  // The bytes of a HyperLogLog include a cached count.
  if (/^(spop|pf)/.test(each.title)) return sizes.map((it) => it.replace(/^string.*/, 'string'));
  const lines: string[] = [];
  for (const [at, key] of keys.entries()) {
    const [type] = sizes[at].split(' ');
    const reply = type === 'none' ? '' : await ask([READS[type](key)]);
    lines.push(`${sizes[at]} ${digest(reply, type !== 'set' && type !== 'hash')}`.trim());
  }
  return lines;
}

export function describeReply({ title }: CostCase, reply: string): string {
  const [error] = /^-[A-Z]+/m.exec(reply.slice(0, 40)) ?? [];
  return error ?? (UNREPEATABLE.test(title) ? 'a value' : digest(reply, !UNORDERED.test(title)));
}
