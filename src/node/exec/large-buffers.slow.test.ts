/** Requests, results and replies that outgrow their buffers stay whole, and are not copied in one turn. */
import { expect, onTestFinished, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';

const MIB = 1024 ** 2;
/** Together they exceed the 64 MiB to which a long reply's buffer leaps. */
const ELEMENTS = Array.from({ length: 1400 }, (_, at) => `${at}`.padStart(4).padEnd(50_000, 'e'));

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const arrayOf = (items: readonly string[]): string => `*${items.length}\r\n${items.join('')}`;
const multi = (requests: Request[]): Request[] => [['MULTI'], ...requests, ['EXEC']];
const ALL = arrayOf(ELEMENTS.map(bulk));
const SOME = ELEMENTS.slice(0, 280);
const QUARTERS = [0, 350, 700, 1050];

const CASES: Record<string, readonly [requests: Request[], reply: () => string]> = {
  'a queue': [
    multi([...SOME.map((it) => ['RPUSH', 'result', it]), ['LRANGE', 'result', '0', '-1']]),
    () => arrayOf([...SOME.map((_, at) => `:${at + 1}\r\n`), arrayOf(SOME.map(bulk))]),
  ],
  'many short replies': [multi(ELEMENTS.map((_, at) => ['LINDEX', 'list', `${at}`])), () => ALL],
  'a few long replies': [
    multi(QUARTERS.map((at) => ['LRANGE', 'list', `${at}`, `${at + 349}`])),
    () => arrayOf(QUARTERS.map((at) => arrayOf(ELEMENTS.slice(at, at + 350).map(bulk)))),
  ],
  'the reply of a write': [[['LPOP', 'list', '1400']], () => ALL],
  'a stored result': [
    [
      ['SORT', 'list', 'BY', 'nosort', 'LIMIT', '0', '280', 'STORE', 'result'],
      ['LRANGE', 'result', '0', '-1'],
    ],
    () => arrayOf(SOME.map(bulk)),
  ],
};

/** Returns the most that a buffer has copied in order to grow. */
function watchCopies(): () => number {
  let bytesMax = 0;
  const { reserve } = OutputBuffer.prototype;
  OutputBuffer.prototype.reserve = function watched(this: OutputBuffer, count) {
    if (this.length + count > this.bytes.length) bytesMax = Math.max(bytesMax, this.length);
    reserve.call(this, count);
  };
  onTestFinished(() => void (OutputBuffer.prototype.reserve = reserve));
  return () => bytesMax;
}

test.each(Object.entries(CASES))('%s @all', async (_, [requests, reply]) => {
  // The clock advances with its reads, so that the slices do not depend on the machine.
  let nowUs = 0;
  const settings = { memoryBytes: 512 * MIB };
  await using running = await startCacheNode(settings, { monotonicUs: () => (nowUs += 200) });
  await using client = await WireClient.to(running.port);
  await client.exchange(ELEMENTS.map((it) => ['RPUSH', 'list', it]));
  // The client has encoded its requests before the copies are watched.
  const [replies, copiedBytes] = [client.exchange(requests), watchCopies()];
  expect(String((await replies).at(-1)) === reply()).toBe(true);
  expect(copiedBytes()).toBeLessThan(5 * MIB);
});
