import { ok } from 'node:assert/strict';
import { describe, expect, it } from 'vitest';
import { Engine } from '../engine.ts';
import { sequence, store } from '../test-support.ts';
import { Journal, JournalReader, EDIT } from './journal.ts';

const [FROM, TO] = ['from', 'to'].map((name) => Buffer.from(name));

describe('a copy of a collection', () => {
  it.each(['hash', 'set', 'sortedSet', 'list'] as const)('matches the source %s', (type) => {
    const engine = new Engine({ memoryBytes: 16 * 1024 * 1024, random: sequence(3) });
    engine.nowMs = 1000;
    const domain = engine.addDomain(0, 'noeviction');
    const { collections } = engine;
    const collection = collections[type];
    /** Adds elements to the collection at `key`, creating it if needed. */
    const add = (key: Buffer, from: number, to: number): void => {
      for (let at = from; at < to; at++) {
        ok(engine.reserveParts(domain, 16 * 1024));
        const ref = engine.find(domain, key, 0, key.length);
        if (ref === 0) ok(collections.create(domain, key, 0, key.length, collection));
        else collection.edit(domain, ref);
        const name = Buffer.from(`element:${(at * 7919) % to}`);
        const value = Buffer.alloc(8, at % 5);
        collection.put(name, 0, name.length, value, 0, type === 'set' || type === 'list' ? 0 : 8);
        if (type === 'hash' && at % 3 === 0) {
          collections.hash.setDeadline(name, 0, name.length, 5000 + at);
        }
        collection.close();
      }
    };
    const contents = (key: Buffer): string[] => {
      const journal = new Journal();
      journal.isOn = true;
      collections.describe(engine.find(domain, key, 0, key.length), journal);
      const reader = new JournalReader();
      reader.begin(journal.out.bytes, 0, journal.out.length);
      const found: string[] = [];
      while (reader.next()) {
        if (reader.kind === EDIT.begin) continue;
        const end = reader.valueStart + reader.valueLength;
        found.push(Buffer.from(journal.out.bytes.slice(reader.nameStart, end)).toString('latin1'));
      }
      return found;
    };
    add(FROM, 0, 5000);
    const wanted = contents(FROM);
    expect(wanted.length).toBeGreaterThanOrEqual(5000);
    const { arena } = engine;
    const partBytes = arena.partBytes(engine.find(domain, FROM, 0, FROM.length));
    ok(engine.reserveParts(domain, partBytes + 4096));
    collections.copy(domain, engine.find(domain, FROM, 0, FROM.length), TO, 0, TO.length);
    expect(contents(TO)).toEqual(wanted);
    expect(domain.bytes).toBe(arena.bytesLive);
    // The copy and the source are independent.
    add(TO, 5000, 6000);
    expect(contents(FROM)).toEqual(wanted);
    engine.remove(domain, engine.find(domain, FROM, 0, FROM.length));
    while (engine.maintain(64 * 1024) !== 'done');
    expect(contents(TO).length).toBeGreaterThan(wanted.length);
    engine.remove(domain, engine.find(domain, TO, 0, TO.length));
    while (engine.maintain(64 * 1024) !== 'done');
    expect(arena.bytesLive).toBe(0);
  });

  it.each([100, 40_000, 2_000_000])(
    'takes short steps within the limit: elements of %i',
    (length) => {
      const memoryBytes = 32 * 1024 ** 2;
      const engine = new Engine({ memoryBytes, random: sequence(3) });
      const [domain, other] = [engine.addDomain(0, 'noeviction'), engine.addDomain(1, 'lru')];
      const { collections, arena } = engine;
      const { list } = collections;
      const element = Buffer.alloc(length);
      const source = (): number => engine.find(domain, FROM, 0, FROM.length);
      while (domain.bytes < memoryBytes / 5) {
        ok(engine.reserveParts(domain, length + 16 * 1024));
        if (source() === 0) ok(collections.create(domain, FROM, 0, FROM.length, list));
        else list.edit(domain, source());
        list.put(element, 0, length);
        list.close();
      }
      for (let at = 0; at < 8000; at++) store(engine, other, `${at}`, Buffer.alloc(4000));
      ok(engine.reserveParts(domain, domain.bytes));
      let bytesBefore = arena.bytesLive;
      for (const _ of collections.copyParts(source())) {
        expect(arena.bytesLive - bytesBefore).toBeLessThan(length + 256 * 1024);
        expect(engine.usedBytes).toBeLessThan(memoryBytes + length);
        bytesBefore = arena.bytesLive;
      }
      expect(arena.bytesLive - bytesBefore).toBeLessThan(length + 256 * 1024);
    },
  );
});
