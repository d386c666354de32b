/**
 * Throughput of scripts, transactions and Pub/Sub at pipeline 16, compared with `redis-server`.
 *
 *     npm run bench -- steps [--rounds 5] [--seconds 1]
 *
 * The two take turns on one core, and their client has the other.
 */
import { connect, type Socket } from 'node:net';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { median, readCpuTime } from '../src/tools/load/index.ts';
import { encodeRequest } from '../src/base/resp/index.ts';
import { OutputBuffer } from '../src/base/runtime/index.ts';
import { startAll } from './support/peers.ts';
import { describeMachine, type Contender } from './support/redis-servers.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '1' },
  },
});
const PIPELINE = 16;
const CONNECTIONS = 50;
const SUBSCRIBERS = 100;
const CHANNEL = 'news';
const RELEASE_IF_MINE =
  'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end';

interface Work {
  readonly what: string;
  readonly requests: readonly string[][];
  /** Always the same bytes. */
  readonly reply: string;
  readonly subscribers: number;
}

const WORKS: readonly Work[] = [
  {
    what: 'EVAL of a script that releases a lock',
    requests: [['EVAL', RELEASE_IF_MINE, '1', 'lock', 'token']],
    reply: ':0\r\n',
    subscribers: 0,
  },
  {
    what: 'MULTI of three commands',
    requests: [['MULTI'], ['SET', 'a', '1'], ['GET', 'none'], ['EXISTS', 'a'], ['EXEC']],
    reply: `+OK\r\n${'+QUEUED\r\n'.repeat(3)}*3\r\n+OK\r\n$-1\r\n:1\r\n`,
    subscribers: 0,
  },
  {
    what: `PUBLISH to ${SUBSCRIBERS} subscribers`,
    requests: [['PUBLISH', CHANNEL, 'message']],
    reply: `:${SUBSCRIBERS}\r\n`,
    subscribers: SUBSCRIBERS,
  },
];

interface Sample {
  readonly perSecond: number;
  readonly cpuUs: number;
}

function encode(requests: readonly string[][]): Uint8Array {
  const out = new OutputBuffer();
  for (const request of requests) encodeRequest(out, request);
  return out.view().slice();
}

async function open(port: number): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
  await once(socket, 'connect');
  return socket;
}

async function measure({ port, pid }: Contender, work: Work): Promise<Sample> {
  const { requests, reply, subscribers } = work;
  const batch = encode(Array.from({ length: PIPELINE }, () => requests).flat());
  const expected = reply.length * PIPELINE;
  const listeners = await Promise.all(
    Array.from({ length: subscribers }, async () => {
      const socket = await open(port);
      socket.write(encode([['SUBSCRIBE', CHANNEL]]));
      await once(socket, 'data');
      return socket.resume();
    }),
  );
  const sockets = await Promise.all(Array.from({ length: CONNECTIONS }, async () => open(port)));
  const untilMs = performance.now() + Number(values.seconds) * 1000;
  const [startedMs, before] = [performance.now(), readCpuTime(pid)];
  let batches = 0;
  await Promise.all(
    sockets.map(async (socket) => {
      const { promise, resolve } = Promise.withResolvers<void>();
      let missing = expected;
      socket.on('data', (bytes) => {
        missing -= bytes.length;
        if (missing > 0) return;
        batches++;
        missing = expected;
        if (performance.now() < untilMs) socket.write(batch);
        else resolve();
      });
      socket.write(batch);
      await promise;
    }),
  );
  const [tookMs, after] = [performance.now() - startedMs, readCpuTime(pid)];
  for (const socket of [...sockets, ...listeners]) socket.destroy();
  if (before === undefined || after === undefined) throw new Error('the server has ended');
  const cpuMs = after.userMs + after.systemMs - before.userMs - before.systemMs;
  const operations = batches * PIPELINE;
  return { perSecond: (operations * 1000) / tookMs, cpuUs: (cpuMs * 1000) / operations };
}

const contenders = await startAll({}, 1, 1);
console.log(`${describeMachine()}, pipeline ${PIPELINE}, ${CONNECTIONS} connections\n`);
console.log('| | operations/s | redis-server | ratio | CPU µs | redis-server | ratio |');
console.log('| --- | --: | --: | --: | --: | --: | --: |');
try {
  for (const work of WORKS) {
    const samples: [Sample[], Sample[]] = [[], []];
    for (const [index, server] of contenders.entries()) {
      await measure(server, work);
      samples[index] = [];
    }
    for (let round = 0; round < Number(values.rounds); round++) {
      const order = round % 2 === 0 ? [0, 1] : [1, 0];
      for (const index of order) samples[index].push(await measure(contenders[index], work));
    }
    const [rates, times] = (['perSecond', 'cpuUs'] as const).map((name) =>
      samples.map((each) => median(each.map((sample) => sample[name]))),
    );
    const cells = [
      ...[
        work.what,
        Math.round(rates[0]),
        Math.round(rates[1]),
        `${(rates[0] / rates[1]).toFixed(2)}×`,
      ],
      ...[times[0].toFixed(2), times[1].toFixed(2), `${(times[0] / times[1]).toFixed(2)}×`],
    ];
    console.log(`| ${cells.join(' | ')} |`);
  }
} finally {
  for (const server of contenders) await server.stop();
}
