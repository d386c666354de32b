/** Hash field expiry as a client sees it, checked against a model and against Redis replies. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { FIRST_EPOCH, NodeWorld } from '../../../../test/harness/simulated/node.ts';

const TICK_MS = 100;
const FIELDS = ['a', 'b', 'c', 'd'];

const nowOf = ({ node }: NodeWorld): number => Math.floor(node.clock.wallUs() / 1000);

/** The node's reply to one request. */
function ask(world: NodeWorld, ...words: string[]): string {
  world.received.length = 0;
  world.request(...words);
  world.run(1);
  return world.received.join('');
}

/** Records the requests of a run and their expected replies, for the failure message. */
class Story {
  readonly world = new NodeWorld();
  readonly #reported: string[] = [];

  expect(words: readonly string[], wanted: string | RegExp): void {
    const reply = ask(this.world, ...words);
    this.#reported.push(`${nowOf(this.world)} ${words.join(' ')} => ${String(wanted)}`);
    const isWanted = wanted instanceof RegExp ? wanted.test(reply) : reply === wanted;
    if (!isWanted) throw new Error(`${this.#reported.join('\n')}\nbut came ${reply}`);
  }
}

interface Field {
  value: string;
  /** In ticks since the start; 0 means no expiry. */
  deadline: number;
}

const bulk = (value: string | undefined): string =>
  value === undefined ? '$-1\r\n' : `$${value.length}\r\n${value}\r\n`;
const integer = (value: number): string => `:${value}\r\n`;
const list = (items: readonly string[]): string => `*${items.length}\r\n${items.join('')}`;

/** A model of a hash, following the Redis documentation. */
class Model {
  readonly fields = new Map<string, Field>();
  /** In ticks. Starts above 0, because 0 means no expiry. */
  now = 10;

  pass(ticks: number): void {
    this.now += ticks;
    for (const [name, { deadline }] of this.fields) {
      if (deadline !== 0 && deadline <= this.now) this.fields.delete(name);
    }
  }

  set(name: string, value: string, deadline = 0): number {
    const isNew = !this.fields.has(name);
    this.fields.set(name, { value, deadline });
    if (deadline !== 0 && deadline <= this.now) this.fields.delete(name);
    return isNew ? 1 : 0;
  }

  time(name: string, deadline: number, condition: string): number {
    const field = this.fields.get(name);
    if (field === undefined) return -2;
    const { deadline: old } = field;
    const isMet =
      condition === '' ||
      (condition === 'NX' && old === 0) ||
      (condition === 'XX' && old !== 0) ||
      (condition === 'GT' && old !== 0 && deadline > old) ||
      (condition === 'LT' && (old === 0 || deadline < old));
    if (!isMet) return 0;
    field.deadline = deadline;
    if (deadline > this.now) return 1;
    this.fields.delete(name);
    return 2;
  }

  persist(name: string): number {
    const field = this.fields.get(name);
    if (field === undefined) return -2;
    if (field.deadline === 0) return -1;
    field.deadline = 0;
    return 1;
  }
}

interface Step {
  readonly words: (timeOf: (tick: number) => string) => string[];
  readonly answer: (model: Model, timeOf: (tick: number) => string) => string;
}

const names = fc.uniqueArray(fc.constantFrom(...FIELDS), { minLength: 1, maxLength: 4 });
const value = fc.constantFrom('1', '17', 'x'.repeat(200));
const counted = (on: readonly string[]): string[] => ['FIELDS', `${on.length}`, ...on];
/** Relative to the current time. */
const ticks = fc.integer({ min: -1, max: 6 });

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.tuple(names, value).map(([on, given]) => ({
    words: () => ['HSET', 'key', ...on.flatMap((name) => [name, given])],
    answer: (model: Model) =>
      integer(on.reduce((added, name) => added + model.set(name, given), 0)),
  })),
  fc.constantFrom(...FIELDS).map((name) => ({
    words: () => ['HINCRBY', 'key', name, '3'],
    answer: (model: Model) => {
      const field = model.fields.get(name) ?? { value: '0', deadline: 0 };
      if (field.value.startsWith('x')) return '-ERR hash value is not an integer\r\n';
      field.value = `${Number(field.value) + 3}`;
      model.fields.set(name, field);
      return integer(Number(field.value));
    },
  })),
  fc
    .tuple(names, ticks, fc.constantFrom('', 'NX', 'XX', 'GT', 'LT'))
    .map(([on, after, condition]) => {
      const at = { tick: 0 };
      return {
        words: (timeOf: (tick: number) => string) => [
          ...['HPEXPIREAT', 'key', timeOf(after)],
          ...(condition === '' ? [] : [condition]),
          ...counted(on),
        ],
        answer: (model: Model) => {
          at.tick = model.now + after;
          return list(on.map((name) => integer(model.time(name, at.tick, condition))));
        },
      };
    }),
  names.map((on) => ({
    words: () => ['HPERSIST', 'key', ...counted(on)],
    answer: (model: Model) => list(on.map((name) => integer(model.persist(name)))),
  })),
  names.map((on) => ({
    words: () => ['HPEXPIRETIME', 'key', ...counted(on)],
    answer: (model: Model, timeOf: (tick: number) => string) =>
      list(
        on.map((name) => {
          const field = model.fields.get(name);
          if (field === undefined) return integer(-2);
          return field.deadline === 0 ? integer(-1) : `:${timeOf(field.deadline - model.now)}\r\n`;
        }),
      ),
  })),
  names.map((on) => ({
    words: () => ['HGETDEL', 'key', ...counted(on)],
    answer: (model: Model) =>
      list(
        on.map((name) => {
          const reply = bulk(model.fields.get(name)?.value);
          model.fields.delete(name);
          return reply;
        }),
      ),
  })),
  fc.tuple(names, fc.option(ticks)).map(([on, after]) => ({
    words: (timeOf: (tick: number) => string) => [
      ...['HGETEX', 'key'],
      ...(after === null ? ['PERSIST'] : ['PXAT', timeOf(after)]),
      ...counted(on),
    ],
    answer: (model: Model) =>
      list(
        on.map((name) => {
          const reply = bulk(model.fields.get(name)?.value);
          if (after === null) model.persist(name);
          else model.time(name, model.now + after, '');
          return reply;
        }),
      ),
  })),
  fc
    .tuple(
      names,
      value,
      fc.constantFrom('', 'FNX', 'FXX'),
      fc.constantFrom('', 'KEEPTTL', 'PXAT'),
      ticks,
    )
    .map(([on, given, only, time, after]) => ({
      words: (timeOf: (tick: number) => string) => [
        ...['HSETEX', 'key'],
        ...(only === '' ? [] : [only]),
        ...(time === '' ? [] : time === 'PXAT' ? [time, timeOf(after)] : [time]),
        ...['FIELDS', `${on.length}`],
        ...on.flatMap((name) => [name, given]),
      ],
      answer: (model: Model) => {
        const there = on.filter((name) => model.fields.has(name)).length;
        if ((only === 'FNX' && there > 0) || (only === 'FXX' && there < on.length)) {
          return integer(0);
        }
        for (const name of on) {
          const kept = time === 'KEEPTTL' ? (model.fields.get(name)?.deadline ?? 0) : 0;
          model.set(name, given, time === 'PXAT' ? model.now + after : kept);
        }
        return integer(1);
      },
    })),
);

/** Checks that other commands see only the unexpired fields. */
function compare(story: Story, { fields }: Model): void {
  const { size } = fields;
  const has = size > 0;
  story.expect(['HLEN', 'key'], integer(size));
  story.expect(['EXISTS', 'key'], integer(has ? 1 : 0));
  story.expect(['TYPE', 'key'], has ? '+hash\r\n' : '+none\r\n');
  story.expect(['TTL', 'key'], integer(has ? -1 : -2));
  const values = FIELDS.map((name) => bulk(fields.get(name)?.value));
  story.expect(['HMGET', 'key', ...FIELDS], list(values));
  story.expect(['HSCAN', 'key', '0'], new RegExp(`^\\*2\r\n\\$1\r\n0\r\n\\*${size * 2}\r\n`));
  story.expect(['HKEYS', 'key'], new RegExp(`^\\*${size}\r\n`));
  const drawn = has ? `1\r\n(${[...fields.keys()].join('|')})` : '-1';
  story.expect(['HRANDFIELD', 'key'], new RegExp(`^\\$${drawn}\r\n$`));
}

test('fields match a model under random commands as time passes', () => {
  fc.assert(
    fc.property(
      fc.array(fc.oneof({ weight: 5, arbitrary: step }, fc.integer({ min: 1, max: 3 })), {
        minLength: 3,
        maxLength: 30,
      }),
      fc.constantFrom(512, 2),
      (steps, entriesMax) => {
        const story = new Story();
        const model = new Model();
        const { world } = story;
        world.cacheNode.engine.collections.store.limits.hashEntriesMax = entriesMax;
        /** Expiry times fall mid-tick, and requests at the start of a tick. */
        const passTicks = (ticksPassed: number): void => {
          const sinceTickMs = nowOf(world) % TICK_MS;
          world.run(TICK_MS * ticksPassed - sinceTickMs);
          story.expect(['PING'], '+PONG\r\n');
          model.pass(ticksPassed);
        };
        passTicks(1);
        for (const of of steps) {
          if (typeof of === 'number') {
            passTicks(of);
            compare(story, model);
            continue;
          }
          const sinceTickMs = nowOf(world) % TICK_MS;
          const base = nowOf(world) - sinceTickMs;
          const timeOf = (tick: number): string => `${base + (tick - 0.5) * TICK_MS}`;
          story.expect(of.words(timeOf), of.answer(model, timeOf));
        }
        passTicks(1);
        compare(story, model);
      },
    ),
    { numRuns: 30 * EFFORT },
  );
});

/** Order matters: some examples depend on earlier ones. */
const EXAMPLES: ReadonlyArray<readonly [string, string]> = [
  ['HEXPIRE key x FIELDS 1 f', '-ERR value is not an integer or out of range'],
  ['HEXPIRE key -1 FIELDS 1 f', '-ERR invalid expire time, must be >= 0'],
  ['HEXPIRE key 99999999999999 FIELDS 1 f', "-ERR invalid expire time in 'hexpire' command"],
  [
    'HPEXPIRE key 1000 WHEN 1 f',
    '-ERR Mandatory argument FIELDS is missing or not at the right position',
  ],
  ['HPEXPIRE key 1000 FIELDS 0 f', '-ERR Parameter `numFields` should be greater than 0'],
  [
    'HPEXPIRE key 1000 NX FIELDS 3 f',
    '-ERR The `numfields` parameter must match the number of arguments',
  ],
  ['HTTL key FIELDS x f', '-ERR Number of fields must be a positive integer'],
  ['HTTL missing FIELDS 2 f g', '*2\r\n:-2\r\n:-2'],
  ['HPERSIST missing FIELDS 1 f', '*1\r\n:-2'],
  ['HGETEX key EX 10', "-ERR wrong number of arguments for 'hgetex' command"],
  ['HGETEX missing EX 10 FIELDS 1 f', '*1\r\n$-1'],
  [
    'HGETDEL string FIELDS 1 f',
    '-WRONGTYPE Operation against a key holding the wrong kind of value',
  ],
  [
    'HEXPIRE string x FIELDS 1 f',
    '-WRONGTYPE Operation against a key holding the wrong kind of value',
  ],
  ['HSETEX key FXX FNX FIELDS 1 f v', '-ERR Only one of FXX or FNX arguments can be specified'],
  [
    'HSETEX key EX 1 KEEPTTL FIELDS 1 f v',
    '-ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified',
  ],
  ['HSETEX key FIELDS 2 f v g', "-ERR wrong number of arguments for 'hsetex' command"],
  ['HSETEX key FIELDS 0 f v', '-ERR invalid number of fields'],
  ['HSETEX key NX FIELDS 1 f v', '-ERR unknown argument: NX'],
  ['HSETEX key FXX FIELDS 1 g v', ':0'],
  ['HSETEX missing FXX FIELDS 1 g v', ':0'],
  ['EXISTS missing', ':0'],
  ['HSETEX new PX 0 FIELDS 1 g v', ':1'],
  ['EXISTS new', ':0'],
  ['HEXPIRE key 10 FIELDS 2 f none', '*2\r\n:1\r\n:-2'],
  ['HTTL key FIELDS 1 f', '*1\r\n:10'],
  ['HEXPIRE key 5 GT FIELDS 1 f', '*1\r\n:0'],
  ['OBJECT ENCODING key', '$10\r\nlistpackex'],
  ['HINCRBY key f 2', ':3'],
  ['HTTL key FIELDS 1 f', '*1\r\n:10'],
  ['HSET key f 4', ':0'],
  ['HTTL key FIELDS 1 f', '*1\r\n:-1'],
  ['HEXPIRE key 0 FIELDS 1 f', '*1\r\n:2'],
  ['EXISTS key', ':0'],
];

test('replies and error messages match those of newer Redis versions', () => {
  const world = new NodeWorld();
  ask(world, 'HSET', 'key', 'f', '1');
  ask(world, 'SET', 'string', 'value');
  for (const [request, reply] of EXAMPLES) {
    expect([request, ask(world, ...request.split(' '))]).toEqual([request, `${reply}\r\n`]);
  }
});

test('a field expiry notifies subscribers, invalidates WATCH, and is replicated', () => {
  const world = new NodeWorld({ isReplicated: true });
  world.follow([0], FIRST_EPOCH);
  const subscriber = world.connect('node');
  const events = subscriber.received;
  world.run(1);
  ask(world, 'CONFIG', 'SET', 'notify-keyspace-events', 'Eghx');
  subscriber.send(['PSUBSCRIBE', '__keyevent@0__:*']);
  ask(world, 'HSET', 'key', 'f', '1', 'g', '2');
  ask(world, 'HPEXPIRE', 'key', '300', 'FIELDS', '1', 'f');
  ask(world, 'HPEXPIRE', 'key', '900', 'FIELDS', '1', 'g');
  ask(world, 'HPERSIST', 'key', 'FIELDS', '1', 'g');
  ask(world, 'WATCH', 'key');
  const before = world.sent('DATA').length;
  world.run(500);
  expect(world.sent('DATA').length).toBe(before + 1);
  ask(world, 'MULTI');
  ask(world, 'PING');
  expect(ask(world, 'EXEC')).toBe('*-1\r\n');
  ask(world, 'HPEXPIRE', 'key', '300', 'FIELDS', '1', 'g');
  world.run(500);
  const reported = events.join('').match(/(?<=__keyevent@0__:)\w+(?=\r\n\$3)/g);
  expect(reported).toEqual([
    ...['hset', 'hexpire', 'hexpire', 'hpersist', 'hexpired'],
    ...['hexpire', 'hexpired', 'del'],
  ]);
  expect(ask(world, 'DBSIZE')).toBe(':0\r\n');
  expect(ask(world, 'INFO', 'stats')).toContain('expired_subkeys:2');
});

test('field TTLs survive DUMP and RESTORE, COPY and RENAME', () => {
  const world = new NodeWorld();
  const { engine } = world.cacheNode;
  ask(world, 'HSET', '{t}key', 'f', '1', 'g', '2', 'h', '3');
  ask(world, 'HEXPIRE', '{t}key', '1000', 'FIELDS', '1', 'f');
  ask(world, 'HEXPIRE', '{t}key', '8000000', 'FIELDS', '1', 'h');
  const wanted = ask(world, 'HPEXPIRETIME', '{t}key', 'FIELDS', '3', 'f', 'g', 'h');
  expect(wanted).toMatch(/^\*3\r\n:\d{7,}\r\n:-1\r\n:\d{10,}\r\n$/);
  ask(world, 'COPY', '{t}key', '{t}copy');
  const dump = "return redis.call('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]))";
  world.request('EVAL', dump, '2', '{t}key', '{t}dump');
  world.run(100);
  ask(world, 'RENAME', '{t}key', '{t}name');
  for (const key of ['{t}copy', '{t}dump', '{t}name']) {
    expect(ask(world, 'HPEXPIRETIME', key, 'FIELDS', '3', 'f', 'g', 'h')).toBe(wanted);
  }
  expect(engine.arena.deadlines.fields?.earliestMs).toBeLessThan(Infinity);
});
