/** The buffers of large writes are freed when these end, and nothing reads them afterwards. */
import { expect, onTestFinished, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';
import { Call } from './call.ts';

const MIB = 1024 ** 2;
const VALUE = Array.from({ length: 600_000 }, (_, at) => `${at}`.padEnd(8, '.')).join('');
const SPIN = 'for i = 1, 300000 do end ';

/** A write, and the read that returns its value. */
const CASES: Array<[write: string, read: string]> = [
  ['SET k @', 'GET k'],
  ['SET k @ GET', 'GET k'],
  ['MSET a 1 k @', 'GET k'],
  ['RPUSH k x @', 'LINDEX k 1'],
  ['HSET k f @', 'HGET k f'],
  ['SADD k @', 'SPOP k'],
  ['ZADD k 1 @', 'ZRANDMEMBER k'],
  ['EVAL # 1 k @', 'GET k'],
  ['MULTI;SET k @;EXEC', 'GET k'],
  // The SET waits for the others' scripts before it is queued.
  ['EVAL % 0;MULTI;SET k @;EXEC;EVAL % 0;MULTI;SET k @;EXEC', 'GET k'],
];
const WORDS: Record<string, string> = {
  '@': VALUE,
  '%': SPIN,
  '#': `redis.call('SET', KEYS[1], ARGV[1]) ${SPIN}`,
};
const requestsOf = (text: string): Request[] =>
  text.split(';').map((request) => request.split(' ').map((it) => WORDS[it] ?? it));

/** Collects the buffers from which large requests are executed. */
function watchBuffers(): Set<ArrayBufferLike> {
  const buffers = new Set<ArrayBufferLike>();
  const { length } = Call.prototype;
  Call.prototype.length = function watched(this: Call, index) {
    if (this.bytes.length > 4 * MIB) buffers.add(this.bytes.buffer);
    return length.call(this, index);
  };
  onTestFinished(() => void (Call.prototype.length = length));
  return buffers;
}

// The clock advances with its reads, so that a request is suspended only at the higher rate.
test.each([0, 400].flatMap((tickUs) => CASES.map(([write, read]) => ({ write, read, tickUs }))))(
  '$write from three clients, at $tickUs µs a step @all',
  async ({ write, read, tickUs }) => {
    let nowUs = 0;
    const settings = { memoryBytes: 256 * MIB };
    await using running = await startCacheNode(settings, { monotonicUs: () => (nowUs += tickUs) });
    await using first = await WireClient.to(running.port);
    await using second = await WireClient.to(running.port);
    await using third = await WireClient.to(running.port);
    const buffers = watchBuffers();
    await Promise.all([first, second, third].map((client) => client.exchange(requestsOf(write))));
    const [reply] = await first.exchange(requestsOf(read));
    expect(String(reply) === `$${VALUE.length}\r\n${VALUE}\r\n`).toBe(true);
    expect(buffers.size).toBeGreaterThan(0);
    expect([...buffers].filter(({ byteLength }) => byteLength > 0)).toHaveLength(0);
  },
);
