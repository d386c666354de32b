/** What a request holds counts against a limit, also while it waits, and also if a script makes it. */
import { describe, expect, test } from 'vitest';
import { CLOSED, type Request, type SimClient } from '../../../test/harness/simulated/client.ts';
import { nodeOptions, SimWorld } from '../../../test/harness/simulated/world.ts';
import type { NodeSettings } from '../settings.ts';

const MIB = 1024 ** 2;

function begin(settings: Partial<NodeSettings> = {}) {
  const world = new SimWorld();
  const { listen } = nodeOptions('node');
  const all = { memoryBytes: 64 * MIB, scriptMsMax: 10_000, inputBytesMax: 4 * MIB, ...settings };
  const node = world.spawn('node', (runtime) =>
    world.runNode('node', runtime, { listen, settings: all }, { hasScriptTime: true }),
  );
  world.run(10);
  const ask = (client = world.connect('node'), ...requests: Request[]): string => {
    client.send(...requests);
    world.until(() => client.replies.length >= requests.length || client.replies.includes(CLOSED));
    return client.replies.splice(0).at(-1) ?? '';
  };
  return { world, node, ask };
}

const names = (count: number, suffix = ''): string[] =>
  Array.from({ length: count }, (_, at) => `${at}${suffix}`);
const closedFor = (cause: string): string[] => [
  `ERR ${cause} exceed max-input; closing the connection`,
  CLOSED,
];
const LARGE = 'x'.repeat(900_000);

/** What makes requests wait, and one that holds a little less than a quarter of the limit. */
const WAITS: Record<string, readonly [cause: Request, request: Request]> = {
  'a lock': [
    ['EVAL', 'while true do end', '0'],
    ['SET', 'key', LARGE],
  ],
  'a pause': [
    ['CLIENT', 'PAUSE', '60000', 'WRITE'],
    ['SET', 'key', LARGE],
  ],
  'long keys': [['PING'], ['BLPOP', ...names(8, 'x'.repeat(55_000)), '0']],
  'many keys': [['PING'], ['BLPOP', ...names(2100), '0']],
  'very many keys': [['PING'], ['BLPOP', ...names(18_000), '0']],
};

test.each(Object.entries(WAITS))(
  'requests that wait for %s count as input',
  (_, [cause, request]) => {
    const { world, node } = begin();
    world.connect('node', cause);
    world.run(10);
    const send = () => {
      const client = world.connect('node', request);
      world.run(20);
      return client;
    };
    const first = Array.from({ length: 3 }, send);
    expect(first.flatMap(({ replies }) => replies)).toEqual([]);
    expect(node.clientMemory.inputBytes).toBeGreaterThan(2.3 * MIB);
    const clients = [...first, ...Array.from({ length: 4 }, send)];
    const closed = clients.filter(({ replies }) => replies.includes(CLOSED));
    expect(closed.length).toBeGreaterThanOrEqual(3);
    // The largest can be one that is still arriving.
    const endings = ['waiting requests', 'incomplete commands'].map(closedFor);
    for (const { replies } of closed) expect(endings).toContainEqual(replies);
    for (const client of clients) client.use((connection) => connection.close());
    world.run(20);
    if (cause[0] === 'PING') expect(node.clientMemory.inputBytes).toBeLessThan(MIB / 8);
  },
);

test.each<[string, (client: SimClient) => void]>([
  [
    'incomplete commands',
    (client) => client.sendRaw(`*2\r\n$4\r\nECHO\r\n$9000000\r\n${LARGE.repeat(5)}`),
  ],
  [
    'commands queued in transactions',
    ({ send }) => send(['MULTI'], ...names(90).map((key) => ['SET', key, 'x'.repeat(50_000)])),
  ],
  ['waiting requests', ({ send }) => send(['BLPOP', ...names(100_000), '0'])],
  [
    'watched keys',
    ({ send }) => send(...names(90, 'x'.repeat(50_000)).map((key) => ['WATCH', key])),
  ],
])('the error names %s as the cause', (cause, fill) => {
  const { world } = begin();
  const client = world.connect('node');
  fill(client);
  world.until(() => client.replies.includes(CLOSED));
  expect(client.replies.slice(-2)).toEqual(closedFor(cause));
});

test('small waiting requests are limited too, and cost no other client its connection', () => {
  const { world, node, ask } = begin();
  const bystander = world.connect('node', ['CLIENT', 'PAUSE', '60000', 'WRITE']);
  world.run(10);
  for (let count = 0; count < 100; count++)
    world.connect('node', ['SET', 'key', 'x'.repeat(50_000)]);
  world.run(50);
  expect(node.clientMemory.inputBytes).toBeLessThanOrEqual(4 * MIB);
  bystander.replies.length = 0;
  expect(ask(bystander, ['EXISTS', 'key'])).toBe('0');
});

test.each([
  [3, 1_060_000],
  [24, 66_000],
])('%i clients whose waiting requests of %i bytes fit get back-pressure', (count, bytes) => {
  const { world, ask } = begin();
  ask(undefined, ['CLIENT', 'PAUSE', '500', 'WRITE']);
  const write = ['SET', 'key', 'x'.repeat(bytes)];
  const clients = Array.from({ length: count }, () => world.connect('node'));
  for (let round = 0; round < 3; round++) {
    for (const client of clients) client.send(write);
    world.run(50);
  }
  world.run(1500);
  expect(clients.flatMap(({ replies }) => replies)).toEqual(Array(3 * count).fill('OK'));
});

test('a client that has left is passed over until its many keys are released', () => {
  const { world, node, ask } = begin();
  const [first, second] = [0, 1].map(() => world.connect('node', ['BLPOP', ...names(100), '0']));
  world.run(20);
  ask(undefined, ['RPUSH', '1', 'a'], ['RPUSH', '2', 'b'], ['RPUSH', '3', 'c']);
  world.run(20);
  expect([...first.replies, ...second.replies].toSorted()).toEqual(['1,a', '2,b']);
  expect(ask(undefined, ['LLEN', '3'])).toBe('1');
  expect(node.waiting.keyCounts.all).toBe(0);
});

test('INFO counts the keys of very many blocked clients', () => {
  const { world, node } = begin({ inputBytesMax: 64 * MIB });
  for (const name of 'abcabcabc') world.connect('node', ['BLPOP', ...names(4000, name), '0']);
  world.run(100);
  expect(node.waiting.keyCounts).toEqual({ all: 12_000, wokenByRemoval: 0 });
});

/** The worker holds the most: by its wait, which ends when it is served, or by its watches. */
test.each([
  { keys: 4000, watches: 0, replies: ['jobs,job'] },
  { keys: 1, watches: 8350, replies: ['jobs,job', CLOSED] },
])(
  'a served client gets its element when input is short, with $watches watches',
  ({ keys, watches, replies }) => {
    const { world, node, ask } = begin();
    const worker = world.connect('node');
    ask(worker, ['WATCH', 'key', ...names(watches)]);
    worker.send(['BLPOP', 'jobs', ...names(keys), '0']);
    for (const name of 'abc') world.connect('node', ['BLPOP', ...names(1900, name), '0']);
    world.run(50);
    expect(4 * MIB - node.clientMemory.inputBytes).toBeLessThan(90_000);
    // The watches exceed the limit when their batch ends: after the push, and before the reply.
    ask(undefined, ['WATCH', ...names(500)], ['RPUSH', 'jobs', 'job']);
    world.run(50);
    expect(worker.replies).toEqual(replies);
  },
);

test.each([
  ['KEYS'],
  ['SCAN', '0', 'MATCH'],
  ['SSCAN', 'set', '0', 'MATCH'],
  ['CONFIG', 'GET'],
  ['PUBSUB', 'CHANNELS'],
  ['COMMAND', 'LIST', 'FILTERBY', 'PATTERN'],
  ['FUNCTION', 'LIST', 'LIBRARYNAME'],
])('the pattern of %s is limited in its compiled form', (...words) => {
  const { ask } = begin();
  ask(undefined, ['SADD', 'set', 'a']);
  expect(ask(undefined, [...words, '[]'.repeat(300_000)])).toMatch(/^ERR the pattern is too long/);
  expect(ask(undefined, [...words, '[a]'.repeat(22_000)])).not.toMatch(/^ERR/);
});

test('a request stops counting when its wait ends', () => {
  const { world, node, ask } = begin();
  const client = world.connect('node', ['BLPOP', ...names(18_000), '0']);
  world.run(50);
  ask(undefined, ['RPUSH', '17999', 'a']);
  world.run(20);
  expect(client.replies).toEqual(['17999,a']);
  expect(node.clientMemory.inputBytes).toBeLessThan(MIB / 8);
});

describe.each([3, 5000])('a client of a standalone node that waits for %i keys', (count) => {
  test('is served after SWAPDB', () => {
    const { world, ask } = begin();
    const clients = [0, 1].map(() => world.connect('node', ['BLPOP', ...names(count), '0']));
    world.run(50);
    expect(
      ask(
        undefined,
        ['SELECT', '1'],
        ['RPUSH', '2', 'a'],
        ['SWAPDB', '0', '1'],
        ['SELECT', '0'],
        ['LLEN', '2'],
      ),
    ).toBe('0');
    ask(undefined, ['RPUSH', '1', 'b']);
    world.run(20);
    expect(clients.flatMap(({ replies }) => replies).toSorted()).toEqual(['1,b', '2,a']);
  });

  test('learns that a flush has removed its groups', () => {
    const { world, ask } = begin();
    const keys = names(count);
    ask(undefined, ...keys.map((key) => ['XGROUP', 'CREATE', key, 'g', '$', 'MKSTREAM']));
    const read = ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS'];
    const client = world.connect('node', [...read, ...keys, ...keys.map(() => '>')]);
    world.run(50);
    ask(undefined, ['FLUSHALL']);
    world.run(20);
    expect(client.replies).toEqual([expect.stringMatching(/^NOGROUP/)]);
  });
});

test('a pattern counts with its compiled form', () => {
  const { world, ask } = begin();
  const client = world.connect('node');
  ask(client, ['PSUBSCRIBE', ...names(600, 'abc'.repeat(300))]);
  client.replies.length = 0;
  const patterns = names(600, '[a]'.repeat(300));
  // One long request is refused before it takes effect. Short ones add up.
  expect(ask(client, ['PSUBSCRIBE', ...patterns])).toContain('than max-input allows');
  for (const pattern of patterns) client.send(['PSUBSCRIBE', pattern]);
  world.run(50);
  expect(client.replies.slice(-2)).toEqual(closedFor('subscriptions'));
});

/** Passes a string of a million bytes this many times. */
const repeating = (times: number, call: string): Request => [
  'EVAL',
  `local v, t = string.rep('x', 1e6), {} for i = 1, ${times} do t[i] = v end return ${call}`,
  '0',
];

test.each([
  "redis.call('RPUSH', 'list', 7, unpack(t))",
  "redis.acl_check_cmd('RPUSH', 'list', unpack(t)) and 7",
])('the arguments of %s are limited like a request', (call) => {
  const { ask } = begin({ scriptBytesMax: 16 * MIB });
  expect(ask(undefined, repeating(68, call))).toContain('exceeds the limit of 67108864 bytes');
  expect(ask(undefined, repeating(6, call))).toBe('7');
});

test('long arguments of a script arrive whole', () => {
  const { ask } = begin();
  ask(undefined, repeating(6, "redis.call('RPUSH', 'list', 0.5, unpack(t))"));
  expect(
    ask(undefined, ['LRANGE', 'list', '0', '-1']) === `0.5${`,${'x'.repeat(1e6)}`.repeat(6)}`,
  ).toBe(true);
});

test('invalidations of long keys do not wait for the end of their script', () => {
  const { world, ask } = begin();
  const listener = world.connect('node');
  ask(listener, ['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON', 'BCAST']);
  const script = "for i = 1, 100 do redis.call('SET', ARGV[1] .. i, 1) end while true do end";
  const client = world.connect('node', ['EVAL', script, '0', 'k'.repeat(60_000)]);
  world.until(() => listener.replies.length > 0);
  expect(client.replies).toEqual([]);
});

test('XREADGROUP delivers a batch if all entries would get its client disconnected', () => {
  const { world, ask } = begin({ unreadBytesMax: 8 * MIB });
  const add = "for i = 1, 5000 do redis.call('XADD', 's', '*', 'f', ARGV[1]) end";
  ask(
    undefined,
    ['EVAL', add, '0', 'x'.repeat(1000)],
    ...['g', 'h'].map((group) => ['XGROUP', 'CREATE', 's', group, '0']),
  );
  const reads = ['g', 'h'].map((group) => ['XREADGROUP', 'GROUP', group, 'c', 'STREAMS', 's', '>']);
  const client = world.connect('node');
  expect(ask(client, ['MULTI'], ...reads, ['EXEC']).length).toBeGreaterThan(6_000_000);
  expect(['g', 'h'].map((group) => ask(client, ['XPENDING', 's', group]).split(',')[0])).toEqual([
    '5000',
    '1000',
  ]);
});

test('a flush frees a few keys at once, since a script can repeat it thousands of times', () => {
  const { node, ask } = begin();
  ask(undefined, ['SELECT', '1'], ['SET', 'other', '1']);
  const { engine, defaultDomain } = node;
  const [key, before] = [Buffer.from('key'), engine.arena.bytesLive];
  engine.set(defaultDomain, key, 0, key.length, key, 0, key.length, 0);
  engine.flush(defaultDomain);
  expect(engine.arena.bytesLive).toBe(before);
});
