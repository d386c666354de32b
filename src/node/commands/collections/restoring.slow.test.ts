import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { dumpWith, listpackOf } from '../../../../test/harness/dumps.ts';
import { type Engine, Journal } from '../../../engine/index.ts';
import { DumpWriter } from '../../../base/rdb/index.ts';
import { withView } from '../../../base/runtime/index.ts';
import { EffectReader } from '../../replication/effects.ts';
import { FIRST_EPOCH, NodeWorld } from '../../../../test/harness/simulated/node.ts';

const TYPES = {
  hash: { add: 'HSET', read: ['HGETALL'] },
  set: { add: 'SADD', read: ['SMEMBERS'] },
  list: { add: 'RPUSH', read: ['LRANGE', '0', '-1'] },
  'sorted set': { add: 'ZADD', read: ['ZRANGE', '0', '-1', 'WITHSCORES'] },
} as const;
const SORTED_SET_LISTPACK = 17;
type Type = keyof typeof TYPES;
type Element = [name: string, value: string, score: number];

const text = fc.oneof(
  { weight: 8, arbitrary: fc.integer().map(String) },
  { weight: 8, arbitrary: fc.stringMatching(/^[a-z]{0,12}$/) },
  { weight: 1, arbitrary: fc.nat(200).map((length) => 'x'.repeat(length)) },
);
/** Without -0, which only `RESTORE` keeps. */
const score = fc.oneof(
  fc.integer({ min: -3, max: 3 }),
  fc.double({ noNaN: true }).map((it) => it + 0),
);
/** Dumps on both sides of the size that is stored directly. */
const elements = fc.uniqueArray(fc.tuple(text, text, score), {
  minLength: 1,
  maxLength: 200,
  size: 'max',
  selector: ([name]) => name,
});
const type = fc.constantFrom<Type>('hash', 'set', 'list', 'sorted set');

function dumpOf(kind: Type, all: readonly Element[]): Buffer {
  const writer = new DumpWriter(kind);
  writer.length(all.length);
  for (const [name, value, points] of all) {
    writer.string(Buffer.from(name), 0, name.length);
    if (kind === 'hash') writer.string(Buffer.from(value), 0, value.length);
    if (kind === 'sorted set') writer.double(points);
  }
  return writer.end();
}

function argumentsOf(kind: Type, [name, value, points]: Element): string[] {
  if (kind === 'sorted set') return [`${points}`, name];
  return kind === 'hash' ? [name, value] : [name];
}

/** The elements of the key `copy`, in their order. */
function described(engine: Engine, domain: Parameters<Engine['flush']>[0]): string {
  const journal = Object.assign(new Journal(), { isOn: true });
  engine.collections.describe(engine.find(domain, Buffer.from('copy'), 0, 4), journal);
  return Buffer.from(journal.out.view()).toString('latin1');
}

test('a restored score of -0 keeps its sign, as in Redis, unless the set is repacked', () => {
  const ask = new NodeWorld().mainClient.asker(5);
  const scoreAfter = (dump: Buffer): string | undefined => {
    ask('RESTORE', 'key', '0', dump, 'REPLACE');
    return ask('ZSCORE', 'key', 'zero').split('\r\n').at(1);
  };
  const beside = (...names: string[]): Buffer =>
    dumpOf('sorted set', [['zero', '', -0], ...names.map((name): Element => [name, '', 1])]);
  const packed = listpackOf(['zero', '-0']);
  const dumps = [
    beside('short'),
    beside('x'.repeat(65)),
    beside(...Array.from({ length: 200 }, (_, at) => `${at}`)),
    dumpWith(SORTED_SET_LISTPACK, (writer) => writer.string(packed, 0, packed.length)),
  ];
  expect(dumps.map(scoreAfter)).toEqual(['0', '-0', '-0', '-0']);
});

test('a restored collection equals one built by commands from the same elements', () => {
  const ask = new NodeWorld().mainClient.asker(5);
  fc.assert(
    fc.property(type, elements, (kind, all) => {
      const { add, read } = TYPES[kind];
      ask('DEL', 'built');
      ask(add, 'built', ...all.flatMap((element) => argumentsOf(kind, element)));
      expect(ask('RESTORE', 'copy', '0', dumpOf(kind, all), 'REPLACE')).toBe('+OK\r\n');
      const contentOf = (key: string) => {
        const lines = ask(read[0], key, ...read.slice(1)).split('\r\n');
        const encoding = ask('OBJECT', 'ENCODING', key);
        return [encoding, encoding.includes('hashtable') ? lines.toSorted() : lines];
      };
      expect(contentOf('copy')).toEqual(contentOf('built'));
    }),
    { numRuns: 150 * EFFORT },
  );
});

test('a dump with a repeated name, or a score that is NaN, leaves the old value', () => {
  const ask = new NodeWorld().mainClient.asker(5);
  ask('SET', 'copy', 'old');
  fc.assert(
    fc.property(type, elements, fc.nat(), fc.boolean(), (kind, all, at, isNaN) => {
      fc.pre(kind !== 'list');
      const wrong: Element = isNaN && kind === 'sorted set' ? ['-', '', NaN] : all[at % all.length];
      const dump = dumpOf(kind, all.toSpliced(at % 7, 0, wrong));
      expect(ask('RESTORE', 'copy', '0', dump, 'REPLACE')).toBe('-ERR Bad data format\r\n');
      expect(ask('GET', 'copy')).toBe('$3\r\nold\r\n');
    }),
    { numRuns: 100 * EFFORT },
  );
});

test('a replica gets the elements and the expiry of a restored collection', () => {
  fc.assert(
    fc.property(type, elements, (kind, all) => {
      const world = new NodeWorld({ isReplicated: true });
      world.follow([0], FIRST_EPOCH);
      const few = all.slice(0, 20);
      world.mainClient.asker(5)('RESTORE', 'copy', '4102444800000', dumpOf(kind, few), 'ABSTTL');
      const effects = world.sent('DATA').map((heard) => heard[4]);
      const bytes = withView(Buffer.from(effects.join(''), 'latin1'));
      const effect = new EffectReader();
      expect(effect.next(bytes, 0, bytes.length)).toBe(bytes.length);
      expect(effect.deadlineMs).toBe(4_102_444_800_000);
      // The same engine, because the order of a large hash or set depends on its random seed.
      const { engine, defaultDomain } = world.cacheNode;
      const domain = engine.addDomain(99, 'lru');
      const { keyStart, keyLength, valueStart } = effect;
      engine.collections.apply(domain, bytes, keyStart, keyLength, valueStart, bytes.length, 0);
      expect(described(engine, domain)).toBe(described(engine, defaultDomain));
    }),
    { numRuns: 30 * EFFORT },
  );
});
