/**
 * Throughput and memory of hashes, sets, sorted sets and lists, compared with Redis or Valkey.
 *
 * The options of `support/peers.ts` select the other servers.
 *
 * One key holds 10, 1,000 or a million elements. Elements and hash values have 16 bytes. It prints
 * the medians of the rounds: operations per second, server CPU time per operation, and our ratio to
 * each other server. Bytes per element come from `MEMORY USAGE`.
 *
 * `--stalls 10000000` instead measures how long other clients wait while a collection of that size
 * is read, deleted or moved. Replies have at most a million elements.
 */
import { parseArgs } from 'node:util';
import { Redis } from 'ioredis';
import { median } from '../src/tools/load/index.ts';
import { compareStalls, stallsOfMoves } from './support/collection-stalls.ts';
import { inTurn, peerOptions, startAll, stopAll } from './support/peers.ts';
import { measure, type Sample } from './support/redis-client.ts';
import { type Contender, describeMachine } from './support/redis-servers.ts';

const { values: flags } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '1' },
    sizes: { type: 'string', default: '10,1000,1000000' },
    pipelines: { type: 'string', default: '1,16' },
    types: { type: 'string', default: 'hash,set,sorted-set,list' },
    stalls: { type: 'string' },
    ...peerOptions,
  },
});
const rounds = Number(flags.rounds);
const seconds = Number(flags.seconds);
const sizes = flags.sizes.split(',').map(Number);
const types = flags.types.replaceAll('-', ' ').split(',');
const stalls = Number(flags.stalls ?? 1);
const pipelines = flags.pipelines.split(',').map(Number);
if (
  ![rounds, stalls, ...sizes, ...pipelines].every((count) => count >= 1 && count % 1 === 0) ||
  !(seconds > 0)
) {
  console.error(
    'usage: npm run bench -- collections [--rounds N] [--seconds S] [--sizes 10,1000,1000000] ' +
      '[--pipelines 1,16] [--types hash,set,sorted-set,list] [--stalls 10000000] ' +
      '[--server PATH] [--io-threads N] [--against-checkout PATH]',
  );
  process.exit(2);
}

const CONNECTIONS = 50;
/** A longer reply would exceed the client's output limit. */
const REPLIED_MAX = 1_000_000;
const FILLED_TOGETHER = 1000;
/** Enough requests for the JIT to compile the hot paths. */
const TRIAL_REQUESTS = 50_000;
/** redis-benchmark replaces this with a random number of twelve digits. */
const RANDOM = '__rand_int__';
const NUMBER_DIGITS = 12;
const VALUE = 'v'.repeat(16);

interface Kind {
  readonly name: string;
  /** The request that adds the element with this number. */
  add(key: string, number: string): string[];
  /** The requests to measure on the filled key. */
  readonly asked: ReadonlyArray<(key: string) => string[]>;
}

const KINDS: readonly Kind[] = [
  {
    name: 'hash',
    add: (key, number) => ['HSET', key, `fld:${number}`, VALUE],
    asked: [
      (key) => ['HSET', key, `fld:${RANDOM}`, VALUE],
      (key) => ['HGET', key, `fld:${RANDOM}`],
    ],
  },
  {
    name: 'set',
    add: (key, number) => ['SADD', key, `mem:${number}`],
    asked: [(key) => ['SADD', key, `mem:${RANDOM}`], (key) => ['SISMEMBER', key, `mem:${RANDOM}`]],
  },
  {
    name: 'sorted set',
    add: (key, number) => ['ZADD', key, `${Number(number)}`, `mem:${number}`],
    asked: [
      (key) => ['ZADD', key, RANDOM, `mem:${RANDOM}`],
      (key) => ['ZSCORE', key, `mem:${RANDOM}`],
      (key) => ['ZRANGE', key, '0', '9'],
    ],
  },
  {
    name: 'list',
    add: (key, number) => ['RPUSH', key, `elm:${number}`],
    asked: [(key) => ['LINDEX', key, '5'], (key) => ['LMOVE', key, key, 'LEFT', 'RIGHT']],
  },
];

async function fill({ port }: Contender, kind: Kind, size: number): Promise<number> {
  const client = new Redis(port, { lazyConnect: true });
  const key = keyOf(kind, size);
  try {
    await client.connect();
    for (let from = 0; from < size; from += FILLED_TOGETHER) {
      const batch = client.pipeline();
      for (let at = from; at < Math.min(size, from + FILLED_TOGETHER); at++) {
        const [name, ...args] = kind.add(key, `${at}`.padStart(NUMBER_DIGITS, '0'));
        batch.call(name, ...args);
      }
      await batch.exec();
    }
    return Number(await client.call('MEMORY', 'USAGE', key, 'SAMPLES', '0')) / size;
  } finally {
    client.disconnect();
  }
}

const keyOf = (kind: Kind, size: number): string => `${kind.name.replace(' ', '-')}:${size}`;

const middle = (samples: readonly Sample[], of: keyof Sample): number =>
  median(samples.map((sample) => sample[of]));

const contenders = await startAll(flags, 1, VALUE.length);
try {
  console.log(`${describeMachine()}\n`);
  if (flags.stalls !== undefined) {
    await compareStalls(contenders, stalls, Math.min(stalls, REPLIED_MAX), types);
    await stallsOfMoves(stalls, types);
  }
  for (const kind of flags.stalls === undefined ? KINDS : []) {
    if (!types.includes(kind.name)) continue;
    for (const size of sizes) {
      const bytes: string[] = [];
      for (const contender of contenders) {
        bytes.push(`${contender.name} ${(await fill(contender, kind, size)).toFixed(1)}`);
      }
      console.log(`${kind.name} of ${size}: bytes an element: ${bytes.join(', ')}`);
      for (const asked of kind.asked) {
        for (const pipeline of pipelines) await compare(asked(keyOf(kind, size)), pipeline, size);
      }
    }
  }
} finally {
  await stopAll(contenders);
}

async function compare(
  command: readonly string[],
  pipeline: number,
  keyCount: number,
): Promise<void> {
  const load = { command, pipeline, connections: CONNECTIONS, valueBytes: VALUE.length, keyCount };
  const samples = new Map(contenders.map(({ name }) => [name, [] as Sample[]]));
  const trials: Sample[] = [];
  for (const contender of contenders) {
    trials.push(await measure(contender, { ...load, requests: TRIAL_REQUESTS }));
  }
  const [trial] = trials;
  const requests = Math.ceil(trial.operationsPerSecond * seconds);
  for (let round = 0; round < rounds; round++) {
    for (const contender of inTurn(contenders, round)) {
      samples.get(contender.name)?.push(await measure(contender, { ...load, requests }));
    }
  }
  const ours = middle(samples.get(contenders[0].name) ?? [], 'operationsPerSecond');
  const cells = [...samples].map(([name, of]) => {
    const rate = middle(of, 'operationsPerSecond');
    const cpuUs = middle(of, 'userUs') + middle(of, 'systemUs');
    return `${name} ${Math.round(rate)}/s ${cpuUs.toFixed(2)} us (${(ours / rate).toFixed(2)})`;
  });
  console.log(`  ${command[0].padEnd(10)} -P ${`${pipeline}`.padEnd(3)} ${cells.join('   ')}`);
}
