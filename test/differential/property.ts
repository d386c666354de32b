/** The differential properties: a few hundred runs in CI, and thousands in a campaign. */
import * as fc from 'fast-check';
import { COMMANDS } from '../../src/node/commands/index.ts';
import type { Pair } from './pair.ts';
import { requests, sequences, type Sequence } from './requests.ts';

const STEPS_MAX = 40;

/** Command groups whose replies are fully determined by the earlier requests. */
const DATA_GROUPS: ReadonlySet<string> = new Set(['string', 'generic', 'bitmap']);

const DATA_COMMANDS_BESIDES: ReadonlySet<string> = new Set([
  ...['dbsize', 'flushall', 'flushdb', 'memory|usage', 'ping', 'echo', 'select', 'cluster|keyslot'],
]);

/** Commands that block, close or silence the connection, or change the server for the next run. */
const EXCLUDED: ReadonlySet<string> = new Set([
  // These would stop redis-server, or make it write files or connect to an arbitrary master.
  ...['shutdown', 'save', 'bgsave', 'bgrewriteaof', 'replicaof', 'slaveof'],
  // Newer than the server, or dependent on its version.
  ...['waitaof', 'lolwut'],
  ...[
    'wait',
    'quit',
    'swapdb',
    'object|help',
    'object|freq',
    'client|reply',
    'client|pause',
    'config|set',
  ],
  // Users are not local to one server, and the ACL log contains client details.
  ...['acl|setuser', 'acl|deluser', 'acl|load', 'acl|save', 'acl|log', 'acl|dryrun'],
  // These have no reply or several: see `pub-sub.test.ts`.
  'monitor',
  ...['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe'],
]);

/** The commands that Redis also supports. */
export const SHARED = COMMANDS.filter(
  ({ name, since }) => name !== 'carry' && since !== undefined && !/^(7\.4|8)\./.test(since),
).map((spec) => ({
  ...spec,
  syntax: spec.syntax.replace(/ \| IF.*ifdne-digest| \| DIFF.* ONE(?=>)/, ''),
}));

const COLLECTION_GROUPS: ReadonlySet<string> = new Set(['hash', 'set', 'sorted-set', 'list']);
/** Commands for keys of any type, and a few string commands. */
const ANY_TYPE_COMMANDS: ReadonlySet<string> = new Set([
  ...[
    'del',
    'exists',
    'type',
    'expire',
    'persist',
    'rename',
    'renamenx',
    'copy',
    'object|encoding',
  ],
  ...['get', 'set', 'append', 'mget', 'getset', 'strlen', 'scan', 'dbsize', 'dump', 'touch'],
]);

/** Stream commands, on a small set of keys. */
export const streamSequences: fc.Arbitrary<Sequence> = sequences(
  fc.oneof(
    { arbitrary: requests(SHARED, (_, name) => name === 'xadd'), weight: 3 },
    {
      arbitrary: requests(SHARED, (group, name) => group === 'stream' && name !== 'xgroup|help'),
      weight: 6,
    },
    { arbitrary: requests(SHARED, (_, name) => ANY_TYPE_COMMANDS.has(name)), weight: 1 },
  ),
  STEPS_MAX,
);

/** Commands for collections. */
export const collectionSequences: fc.Arbitrary<Sequence> = sequences(
  fc.oneof(
    { arbitrary: requests(SHARED, (group) => COLLECTION_GROUPS.has(group)), weight: 5 },
    { arbitrary: requests(SHARED, (_, name) => ANY_TYPE_COMMANDS.has(name)), weight: 1 },
  ),
  STEPS_MAX,
);

/** Geospatial commands and HyperLogLogs. */
export const geoAndCountSequences: fc.Arbitrary<Sequence> = sequences(
  fc.oneof(
    { arbitrary: requests(SHARED, (_, name) => name === 'geoadd'), weight: 3 },
    { arbitrary: requests(SHARED, (group) => group === 'geo'), weight: 6 },
    { arbitrary: requests(SHARED, (group) => group === 'hyperloglog'), weight: 3 },
    {
      arbitrary: requests(SHARED, (_, name) => /^(get|append|del|ttl|expire|zcard)$/.test(name)),
      weight: 1,
    },
  ),
  STEPS_MAX,
);

const ONE_KEY_COMMANDS: ReadonlySet<string> = new Set(['set', 'getdel', 'expire', 'incr']);

function isOfData(group: string, fullName: string): boolean {
  return DATA_GROUPS.has(group) || DATA_COMMANDS_BESIDES.has(fullName);
}

/** Commands for strings, keys and bits. */
export const dataSequences: fc.Arbitrary<Sequence> = sequences(
  requests(SHARED, (group, name) => isOfData(group, name) && !EXCLUDED.has(name)),
  STEPS_MAX,
);

/** Connection and server commands. */
export const serverSequences: fc.Arbitrary<Sequence> = sequences(
  requests(
    SHARED,
    (group, name) => !isOfData(group, name) && group !== 'transactions' && !EXCLUDED.has(name),
  ),
  STEPS_MAX,
);

/** Transactions use only commands whose replies are byte-identical on both servers. */
const TRANSACTION_COMMANDS: ReadonlySet<string> = new Set([
  ...[
    'set',
    'get',
    'getdel',
    'incr',
    'incrby',
    'append',
    'mset',
    'mget',
    'del',
    'exists',
    'expire',
  ],
  ...['persist', 'setrange', 'strlen', 'rename', 'ping', 'echo', 'flushall', 'reset'],
]);

/** Commands for transactions: half of the requests begin or end one. */
export const transactionSequences: fc.Arbitrary<Sequence> = sequences(
  fc.oneof(
    requests(SHARED, (group) => group === 'transactions'),
    requests(SHARED, (_, name) => TRANSACTION_COMMANDS.has(name)),
  ),
  STEPS_MAX,
);

/** For a server in cluster mode. */
export const clusterSequences: fc.Arbitrary<Sequence> = sequences(
  requests(SHARED, (group, name) => group === 'cluster' || ONE_KEY_COMMANDS.has(name)),
  STEPS_MAX,
);

/** Resolves if all runs agree; rejects with the shortest sequence that shows a difference. */
export async function checkSequences(
  pair: Pair,
  arbitrary: fc.Arbitrary<Sequence>,
  parameters: { numRuns: number; seed?: number; path?: string },
): Promise<void> {
  const property = fc.asyncProperty(arbitrary, async (sequence) => {
    const found = await pair.compare(sequence);
    if (found !== undefined) throw new Error(found);
  });
  await fc.assert(property, { ...parameters, includeErrorInReport: true });
}

const digits = fc.bigInt({ min: -(10n ** 24n), max: 10n ** 24n });

/** Floats of all magnitudes, in various notations. */
const decimal = fc.oneof(
  fc.double().map(String),
  fc.tuple(digits, fc.integer({ min: -4960, max: 4960 })).map(([m, power]) => `${m}e${power}`),
  fc.tuple(digits, fc.nat(24)).map(([m, power]) => `${m}e-${power}`),
  fc.tuple(digits, fc.integer({ min: -16_500, max: 16_500 })).map(([m, power]) => hex(m, power)),
  fc.integer({ min: -100_000, max: 100_000 }).map((cents) => `${cents / 100}`),
);

function hex(mantissa: bigint, power: number): string {
  const magnitude = mantissa < 0n ? -mantissa : mantissa;
  return `${mantissa < 0n ? '-' : ''}0x${magnitude.toString(16)}p${power}`;
}

/** Compares every digit of the INCRBYFLOAT sums of random pairs. */
export async function checkSums(pair: Pair, count: number): Promise<void> {
  const pairs = fc.sample(fc.tuple(decimal, decimal), count);
  const steps = pairs.flatMap(([one, other]) => [
    ['SET', 'sum', one],
    ['INCRBYFLOAT', 'sum', other],
  ]);
  const found = await pair.compare({ version: 2, isPipelined: true, steps });
  if (found !== undefined) throw new Error(found);
}
