import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { Engine } from '../../engine.ts';
import { sequence } from '../../test-support.ts';
import { IS_PARTIAL } from '../collection.ts';
import { frontierAfter, Journal } from '../journal.ts';
import { compareIds, ID_BYTES, increment, newId } from './entry-ids.ts';
import { GroupEdit } from './group-edit.ts';
import {
  consumersOf,
  findGroup,
  groupsOf,
  ownedFrom,
  pendingFrom,
  walkOwnedIds,
  walkPending,
} from './groups.ts';
import type { Stream } from './stream.ts';

const KEY = Buffer.from('key');
const GROUP = Buffer.from('group');

/** An entry: its ID in hex, then its fields and values. */
type Entry = readonly [id: string, ...content: string[]];

type Change =
  | { readonly do: 'add'; readonly ms: number; readonly number: bigint; readonly entry: string[] }
  | { readonly do: 'remove'; readonly at: number; readonly count: number }
  | { readonly do: 'trim'; readonly to: number }
  | { readonly do: 'read'; readonly consumer: string; readonly count: number }
  | { readonly do: 'acknowledge'; readonly at: number; readonly count: number }
  | { readonly do: 'leave'; readonly consumer: string };

function idAbove(lastId: Uint8Array, ms: number, number: bigint): Uint8Array {
  const id = newId();
  id.set(lastId);
  const buffer = Buffer.from(id.buffer);
  buffer.writeBigUInt64BE(buffer.readBigUInt64BE() + BigInt(ms));
  buffer.writeBigUInt64BE(ms === 0 ? buffer.readBigUInt64BE(8) + number : number, 8);
  if (compareIds(id, 0, lastId, 0) <= 0) increment(id);
  return id;
}

const hex = (id: Uint8Array): string => Buffer.from(id).toString('hex');

/** A stream in an engine with constant compaction, and its reference model. */
class Pair {
  readonly engine = new Engine({ memoryBytes: 8 * 1024 * 1024, random: sequence(3) });
  readonly domain = this.engine.addDomain(0, 'noeviction');
  readonly entries: Entry[] = [];
  /** The consumer of each pending entry, by ID. */
  readonly pending = new Map<string, string>();
  #given = 0;
  #last = '';

  constructor(blockEntriesMax: number) {
    this.engine.collections.store.limits.blockEntriesMax = blockEntriesMax;
    ok(this.engine.reserveParts(this.domain, 64 * 1024));
    const { stream } = this;
    ok(this.engine.collections.create(this.domain, KEY, 0, KEY.length, stream));
    GroupEdit.make(stream, GROUP, newId(), 0);
    stream.close();
  }

  get stream(): Stream {
    return this.engine.collections.stream;
  }

  get ref(): number {
    return this.engine.find(this.domain, KEY, 0, KEY.length);
  }

  change(change: Change): void {
    const { stream, entries } = this;
    ok(this.engine.reserveParts(this.domain, 64 * 1024));
    stream.edit(this.domain, this.ref);
    const { count: rows } = stream.rows;
    if (change.do === 'add') {
      const id = idAbove(stream.lastId, change.ms, change.number);
      const content = change.entry.map((text) => Buffer.from(text));
      const ends = content.map((_, at) => Buffer.concat(content.slice(0, at + 1)).length);
      const starts = ends.map((end, at) => end - content[at].length);
      stream.add(id, { bytes: Buffer.concat(content), starts, ends }, 0, content.length);
      entries.push([hex(id), ...change.entry]);
    } else if (change.do === 'remove') {
      const first = change.at % (entries.length + 1);
      const count = Math.min(change.count, entries.length - first);
      if (count > 0) stream.remove(rows + first, count);
      entries.splice(first, count);
    } else if (change.do === 'trim') {
      const surplus = Math.max(0, entries.length - change.to);
      const whole = stream.inWholeBlocks(surplus, Infinity);
      ok(whole <= surplus);
      if (whole > 0) stream.remove(rows, whole);
      entries.splice(0, whole);
    } else {
      this.#changeGroup(change);
    }
    stream.close();
  }

  #changeGroup(change: Extract<Change, { do: 'read' | 'acknowledge' | 'leave' }>): void {
    const { stream, pending } = this;
    const group = findGroup(stream, GROUP);
    ok(group);
    const edit = new GroupEdit(stream, group);
    if (change.do === 'read') {
      const name = Buffer.from(change.consumer);
      const consumer = edit.consumer(name) ?? edit.makeConsumer(name, 1);
      const unread = this.entries.filter(([id]) => id > this.#last).slice(0, change.count);
      const isTogether = change.count % 2 === 1 && unread.length > 0;
      const ids = Buffer.from(unread.map(([id]) => id).join(''), 'hex');
      if (isTogether) edit.giveNew(consumer, ids, unread.length, ++this.#given);
      for (const [id] of unread) {
        if (!isTogether) edit.give(consumer, Buffer.from(id, 'hex'), ++this.#given, 1);
        group.lastId.set(Buffer.from(id, 'hex'));
        pending.set(id, change.consumer);
        this.#last = id;
      }
    } else if (change.do === 'acknowledge') {
      const from = change.at % Math.max(1, pending.size);
      const ids = [...pending.keys()].slice(from, from + change.count);
      // Include an ID that is not pending, and sometimes a duplicate.
      const named = [hex(newId()), ...ids, ...ids.slice(0, change.at % 2)];
      strictEqual(edit.release(Buffer.from(named.join(''), 'hex'), named.length), ids.length);
      for (const id of ids) pending.delete(id);
    } else {
      const consumer = edit.consumer(Buffer.from(change.consumer));
      const own = [...pending].filter(([, owner]) => owner === change.consumer);
      strictEqual(consumer ? edit.removeConsumer(consumer) : 0, own.length);
      for (const [id] of own) pending.delete(id);
    }
    edit.save();
  }

  compare(): void {
    const { engine, entries, stream } = this;
    stream.open(this.ref);
    deepStrictEqual(all(stream), entries);
    const backwards: string[] = [];
    stream.walk(stream.count - 1, Infinity, -1, () => backwards.push(idOf(stream)));
    deepStrictEqual(
      backwards.toReversed(),
      entries.map(([id]) => id),
    );
    for (const [rank, [id]] of entries.entries()) {
      const bytes = newId();
      bytes.set(Buffer.from(id, 'hex'));
      strictEqual(stream.entriesBefore(bytes), rank);
      ok(stream.isFound);
      strictEqual(stream.entriesBefore(bytes, true), rank + 1);
      increment(bytes);
      strictEqual(stream.entriesBefore(bytes), rank + 1);
    }
    this.#compareGroup();
    strictEqual(this.domain.bytes, engine.arena.bytesLive);
  }

  #compareGroup(): void {
    const { pending, stream } = this;
    const [group] = groupsOf(stream);
    const found = [...pendingFrom(stream, group, newId())];
    const owners: Buffer[] = [];
    const walkAll = walkPending(stream, group, newId(), (view) => {
      return owners.push(Buffer.from(view.octets.slice(view.consumerStart, view.consumerEnd))) > 0;
    });
    while (walkAll.next().done !== true);
    deepStrictEqual(
      found.map(({ ownerBytes }) => ownerBytes),
      owners.map(({ length }) => length),
    );
    deepStrictEqual(
      found.map(({ id }, at) => [hex(id), owners[at].toString()]),
      [...pending].toSorted(([one], [other]) => (one < other ? -1 : 1)),
    );
    strictEqual(group.pending, pending.size);
    const consumers = [...consumersOf(stream, group)];
    strictEqual(group.consumers, consumers.length);
    strictEqual(stream.rows.count, 1 + consumers.length + 2 * pending.size);
    for (const consumer of consumers) {
      const { name, pending: count } = consumer;
      const own = found.filter((_, at) => owners[at].equals(name));
      strictEqual(count, own.length);
      const owned: string[] = [];
      const walk = walkOwnedIds(stream, group, consumer, (octets, start) =>
        owned.push(hex(octets.subarray(start, start + ID_BYTES))),
      );
      while (walk.next().done !== true);
      deepStrictEqual(
        owned,
        own.map(({ id }) => hex(id)),
      );
      deepStrictEqual([...ownedFrom(stream, group, name, newId())], own);
    }
  }
}

function idOf(stream: Stream): string {
  const id = newId();
  stream.copyId(id);
  return hex(id);
}

function all(stream: Stream): Entry[] {
  const found: Entry[] = [];
  stream.walk(0, Infinity, 1, () => {
    const content: string[] = [];
    strictEqual(stream.fieldCount > 0, true);
    while (stream.nextField()) {
      const { octets, nameStart, nameLength, valueStart, valueLength } = stream;
      content.push(Buffer.from(octets.slice(nameStart, nameStart + nameLength)).toString());
      content.push(Buffer.from(octets.slice(valueStart, valueStart + valueLength)).toString());
    }
    found.push([idOf(stream), ...content]);
  });
  return found;
}

const text = fc.constantFrom('', 'a', 'b', 'x'.repeat(127), 'y'.repeat(128), 'z'.repeat(3000));
const consumer = fc.constantFrom('one', 'other', '', 'long'.repeat(100));
const anyChange: fc.Arbitrary<Change> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      do: fc.constant('add' as const),
      ms: fc.constantFrom(0, 0, 1, 300, 70_000, 5_000_000_000),
      number: fc.constantFrom(0n, 1n, 300n, 70_000n, 5_000_000_000n),
      entry: fc
        .constantFrom(['f'], ['f'], ['f', 'g'], ['g'])
        .chain((fields) =>
          fc
            .array(text, { minLength: fields.length, maxLength: fields.length })
            .map((values) => fields.flatMap((field, at) => [field, values[at]])),
        ),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('remove' as const),
      at: fc.nat(60),
      count: fc.constantFrom(1, 1, 2, 10, 100),
    }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('trim' as const), to: fc.nat(40) }) },
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constant('read' as const),
      consumer,
      count: fc.oneof(fc.nat(9), fc.constant(99)),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constant('acknowledge' as const),
      at: fc.nat(60),
      count: fc.constantFrom(1, 1, 2, 8),
    }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('leave' as const), consumer }) },
);
const blockEntriesMax = fc.constantFrom(0, 1, 3, 100);

describe('a stream in the engine', () => {
  it('matches an array while compaction moves its parts', () => {
    fc.assert(
      fc.property(
        fc.array(anyChange, { minLength: 1, maxLength: 200, size: 'max' }),
        blockEntriesMax,
        (changes, entriesMax) => {
          const pair = new Pair(entriesMax);
          for (const [at, each] of changes.entries()) {
            pair.change(each);
            if (at % 16 === 0) pair.engine.maintain(64 * 1024);
          }
          pair.compare();
        },
      ),
      { numRuns: 60 * EFFORT },
    );
  });

  it('is copied correctly in chunks while it changes', () => {
    fc.assert(
      fc.property(
        fc.array(anyChange, { minLength: 20, maxLength: 150, size: 'max' }),
        fc.nat(20),
        blockEntriesMax,
        (changes, changesAPiece, entriesMax) => {
          const pair = new Pair(entriesMax);
          const other = new Engine({ memoryBytes: 8 * 1024 * 1024, random: sequence(5) });
          const domain = other.addDomain(0, 'noeviction');
          const apply = ({ bytes, length }: Journal['out']): void => {
            const edits = Buffer.concat([KEY, bytes.subarray(0, length)]);
            ok(other.reserveParts(domain, 1024 * 1024));
            const ref = other.find(domain, KEY, 0, KEY.length);
            const [start, end] = [KEY.length, edits.length];
            ok(other.collections.apply(domain, edits, 0, KEY.length, start, end, ref) !== 0);
          };
          const { collections } = pair.engine;
          const { journal } = collections.store;
          for (const each of changes.slice(0, 10)) pair.change(each);
          const piece = new Journal();
          piece.isOn = journal.isOn = true;
          piece.begin(pair.stream.type, IS_PARTIAL);
          apply(piece.out);
          let cursor = 0;
          let isWhole = false;
          for (const [at, each] of [...changes.slice(10), undefined].entries()) {
            if (each !== undefined) {
              pair.change(each);
              cursor = frontierAfter(cursor, journal.out);
              apply(journal.out);
            }
            if (isWhole || (each !== undefined && at % (changesAPiece + 1) !== 0)) continue;
            piece.out.clear();
            do cursor = collections.describeSome(pair.ref, cursor, piece, 1);
            while (cursor !== 0 && each === undefined);
            isWhole = cursor === 0;
            if (isWhole) piece.whole();
            apply(piece.out);
          }
          const [original, copy] = [pair.engine, other].map((engine) => {
            const described = new Journal();
            described.isOn = true;
            const its = engine === other ? domain : pair.domain;
            engine.collections.describe(engine.find(its, KEY, 0, KEY.length), described);
            return Buffer.from(described.out.view()).toString('latin1');
          });
          strictEqual(copy, original);
        },
      ),
      { numRuns: 60 * EFFORT },
    );
  });

  it('uses little more memory than its contents, and frees it', () => {
    const pair = new Pair(100);
    const entries = 20_000;
    const value = 'v'.repeat(16);
    for (let at = 0; at < entries; at++) {
      pair.change({ do: 'add', ms: 1, number: 0n, entry: ['field', value, 'other', 'x'] });
    }
    pair.stream.open(pair.ref);
    expect(pair.stream.bytes / entries).toBeLessThan(17 + 8);
    pair.change({ do: 'remove', at: 0, count: Infinity });
    expect(pair.engine.arena.bytesLive).toBeLessThan(1024);
  });
});
