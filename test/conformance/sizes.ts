/** Sizes on a logarithmic scale up to each limit must work, and the limit plus one is refused. */
import assert from 'node:assert/strict';
import { patternBytes, sizeSweep } from '../harness/size-sweep.ts';
import type { Request, WireClient } from '../harness/wire-client.ts';
import type { Matrix } from './commands.ts';
import { IS_WHOLE, sample } from './sample.ts';
import { TAG } from './tag.ts';

const KIB = 1024;
const MIB = KIB * KIB;
/** A request is redirected repeatedly if its shard fails over faster than it can be sent. */
const SWITCHING_SIZE_MAX = 16 * MIB;
const KEY = `${TAG}:size`;
const OK = Buffer.from('+OK\r\n');

export interface Dimension {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** `npm test` samples up to this size, which it always includes. */
  readonly sampleMax: number;
  /** The error for `max + 1`. Absent if `max` is not a product limit. */
  readonly refusal?: RegExp;
  /** Requests on `KEY`, which does not exist, and their replies. */
  exchange(size: number): Array<readonly [Request, Buffer]>;
}

const integer = (value: number): Buffer => Buffer.from(`:${value}\r\n`);
const bulk = (bytes: Buffer): Buffer =>
  Buffer.concat([Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from('\r\n')]);
const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));

export const DIMENSIONS: readonly Dimension[] = [
  {
    name: 'value',
    ...{ min: 1, max: 64 * MIB, sampleMax: 6 * MIB, refusal: /^-(ERR|GUARD)/ },
    exchange: (size) => [
      [['SET', KEY, patternBytes(size)], OK],
      [['GET', KEY], bulk(patternBytes(size))],
    ],
  },
  {
    name: 'key',
    ...{ min: TAG.length, max: 64 * KIB, sampleMax: 64 * KIB, refusal: /^-(ERR|GUARD)/ },
    exchange(size) {
      const key = Buffer.concat([Buffer.from(TAG), patternBytes(size - TAG.length)]);
      return [
        [['SET', key, 'v'], OK],
        [['GETDEL', key], bulk(Buffer.from('v'))],
      ];
    },
  },
  {
    name: 'argument count',
    ...{ min: 3, max: MIB, sampleMax: 24 * KIB, refusal: /^-ERR/ },
    exchange: (size) => [
      [['RPUSH', KEY, ...times(size - 2, String)], integer(size - 2)],
      [['LINDEX', KEY, '-1'], bulk(Buffer.from(`${size - 3}`))],
    ],
  },
  {
    name: 'pipeline',
    ...{ min: 1, max: 128 * KIB, sampleMax: 3 * KIB },
    exchange: (size) => times(size, (at) => [['INCR', KEY], integer(at + 1)]),
  },
  {
    name: 'transaction',
    ...{ min: 1, max: 128 * KIB, sampleMax: 6 * KIB },
    exchange: (size) => [
      [['MULTI'], OK],
      ...times(size, () => [['INCR', KEY], Buffer.from('+QUEUED\r\n')] as const),
      [
        ['EXEC'],
        Buffer.concat([Buffer.from(`*${size}\r\n`), ...times(size, (at) => integer(at + 1))]),
      ],
    ],
  },
  {
    // A script needs memory for its reply more than once: this is a quarter of `script-memory`.
    name: 'script reply',
    ...{ min: 1, max: 16 * MIB, sampleMax: 3 * MIB },
    exchange: (size) => [
      [['SET', KEY, patternBytes(size)], OK],
      [['EVAL', "return redis.call('GET', KEYS[1])", '1', KEY], bulk(patternBytes(size))],
    ],
  },
];

async function exchange(client: WireClient, requests: readonly Request[]): Promise<Buffer[]> {
  // The last request keeps the one before it pipelined, and so forwarded.
  return (await client.exchange([['DEL', KEY], ...requests, ['DEL', KEY], ['ECHO', '']])).slice(1);
}

export async function checkSizes({ deployment }: Matrix, dimension: Dimension): Promise<void> {
  const { name, min, max, sampleMax, refusal } = dimension;
  const { login } = deployment.shape.account;
  const sweptMax = deployment.isSwitching ? Math.min(max, SWITCHING_SIZE_MAX) : max;
  for (const route of deployment.routes) {
    const smaller = sample(sizeSweep(min, sampleMax), 12, `${name} ${route}`);
    for (const size of IS_WHOLE ? sizeSweep(min, sweptMax) : [...smaller, sampleMax]) {
      await deployment.prepare(route);
      await using client = await deployment.connect(route, login);
      const steps = dimension.exchange(size);
      const replies = await exchange(
        client,
        steps.map(([request]) => request),
      );
      const wrong = steps.findIndex(([, reply], at) => replies.at(at)?.equals(reply) !== true);
      const found = replies.at(wrong)?.toString('latin1', 0, 200) ?? '(closed)';
      assert.equal(wrong, -1, `${route}, ${name} of ${size}: reply ${wrong} is ${found}`);
    }
    if (refusal === undefined || (max > sampleMax && !IS_WHOLE)) continue;
    await using client = await deployment.connect(route, login);
    const [[request]] = dimension.exchange(max + 1);
    // A protocol error closes the connection, and the reset can overtake the error.
    const [reply] = await exchange(client, [request]);
    if (reply !== undefined)
      assert.match(String(reply), refusal, `${route}, ${name} over the limit`);
    await using owner = await deployment.owner();
    assert.equal(String(await owner.ask('EXISTS', KEY)), ':0\r\n');
  }
}
