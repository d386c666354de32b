import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { EDIT, Engine, Journal, TYPE } from '../../engine/index.ts';
import { sequence, store } from '../../engine/test-support.ts';
import {
  giveBytes,
  OutputBuffer,
  POOLED_BYTES_MIN,
  takeAtLeast,
  withView,
} from '../../base/runtime/index.ts';
import { asEpoch } from '../../model/index.ts';
import { BacklogPool } from './backlog.ts';
import { EffectApplier } from './effect-applier.ts';
import { appendEdit, bytesOfDel, bytesOfSet, writeDel, writeSet } from './effects.ts';
import { HeldShard } from './held-shard.ts';
import { Resync } from './resync.ts';
import { mapOf } from '../cluster/test-support.ts';

const NOW_MS = 1_800_000_000_000;
const NAMESPACE = 0;
/** The number of a deleted tenant. */
const REMOVED = 1;

interface Effect {
  readonly namespace: number;
  readonly key: number;
  /** Undefined: the key is removed. */
  readonly value: string | undefined;
  /** Time until expiry; undefined means no expiry. */
  readonly endsInMs: number | undefined;
}

/** Effects for one shard, which the follower may skip. */
interface Row {
  readonly effects: readonly Effect[];
  readonly isTaken: boolean;
}

const effect: fc.Arbitrary<Effect> = fc.record({
  namespace: fc.constantFrom(NAMESPACE, NAMESPACE, NAMESPACE, REMOVED),
  key: fc.nat(30),
  value: fc.option(fc.string({ maxLength: 40 }), { nil: undefined }),
  endsInMs: fc.option(fc.integer({ min: -5, max: 5 }), { nil: undefined }),
});
const row: fc.Arbitrary<Row> = fc.record({
  effects: fc.array(effect, { minLength: 1, maxLength: 100 }),
  isTaken: fc.boolean(),
});

const keyOf = (key: number): Buffer => Buffer.from(`key:${key}`);

const deadlineOf = (endsInMs: number | undefined): number =>
  endsInMs === undefined ? 0 : NOW_MS + endsInMs;
const contentOf = (value: string, deadlineMs: number): string => `${value} until ${deadlineMs}`;

function encode(effects: readonly Effect[]): Buffer {
  const parts = effects.map(({ namespace, key, value, endsInMs }) => {
    const name = keyOf(key);
    if (value === undefined) {
      const bytes = Buffer.alloc(bytesOfDel(name.length));
      writeDel(bytes, 0, namespace, name, 0, name.length);
      return bytes;
    }
    const content = Buffer.from(value);
    const deadlineMs = deadlineOf(endsInMs);
    const bytes = Buffer.alloc(bytesOfSet(name.length, content.length, deadlineMs));
    const source = Buffer.concat([name, content]);
    writeSet(bytes, 0, namespace, source, 0, name.length, content.length, deadlineMs);
    return bytes;
  });
  return Buffer.concat(parts);
}

function encodeEdit(name: Buffer, write: (journal: Journal) => void): Buffer {
  const journal = new Journal(new OutputBuffer());
  journal.isOn = true;
  write(journal);
  const engine = new Engine({ memoryBytes: 1024 ** 2, random: sequence(1) });
  const domain = engine.addDomain(0, 'lru');
  store(engine, domain, name.toString(), Buffer.alloc(0));
  const out = new OutputBuffer(256);
  appendEdit(out, NAMESPACE, engine.arena, engine.find(domain, name, 0, name.length), journal.out);
  return Buffer.from(out.view());
}

/** Adds a member to the set at this key, which the first one creates. */
const encodeAddition = (name: Buffer, member: number): Buffer =>
  encodeEdit(name, (journal) => {
    if (member === 0) journal.begin(TYPE.set, 0);
    const text = Buffer.from(`${member}`.padEnd(200));
    journal.put(text, 0, text.length, text, 0, 0);
  });

function setUp(memoryBytes = 1024 * 1024) {
  const random = { uint32: () => 1, bytes: (length: number) => new Uint8Array(length) };
  const engine = new Engine({ memoryBytes, random, isOwn: ({ id }) => id !== 0 });
  engine.nowMs = NOW_MS;
  const domain = engine.addDomain(0, 'lru');
  const lookedUp = new Set<number>();
  const spaces = {
    engine,
    all: () => [domain],
    numbered: (namespace: number) => {
      lookedUp.add(namespace);
      return namespace === NAMESPACE ? domain : undefined;
    },
    numberOf: () => NAMESPACE,
    wasRemoved: (namespace: number) => namespace === REMOVED,
  };
  const [shard] = mapOf(1, [null]).shards;
  const held = new HeldShard(shard, 'replica', new BacklogPool(1024, () => {}));
  /** Each key's value and expiry time. */
  const contents = (): Map<number, string> => {
    const found = new Map<number, string>();
    for (let key = 0; key <= 30; key++) {
      const name = keyOf(key);
      const ref = engine.find(domain, name, 0, name.length);
      if (ref === 0) continue;
      const start = engine.arena.valueStart(ref);
      const value = engine.arena.octets(ref).subarray(start, start + engine.arena.valueLength(ref));
      found.set(key, contentOf(Buffer.from(value).toString(), engine.arena.deadline(ref)));
    }
    return found;
  };
  const applier = new EffectApplier({ spaces, onApplied: () => {} });
  return { applier, held, contents, spaces, lookedUp };
}

test('a replica applies the effects correctly, whichever rows of a frame are skipped', () => {
  const property = fc.property(fc.array(row, { minLength: 1, maxLength: 8 }), (rows) => {
    const { applier, held, contents } = setUp();
    const encoded = rows.map(({ effects }) => encode(effects));
    const frame = withView(new Uint8Array(Buffer.concat(encoded)));
    const expected = new Map<number, string>();
    let start = 0;
    applier.begin();
    for (const [index, { effects, isTaken }] of rows.entries()) {
      const end = start + encoded[index].length;
      if (isTaken) {
        expect(applier.isValid(held, frame, start, end)).toBe(true);
        applier.apply(held, frame, start, end);
        for (const { namespace, key, value, endsInMs } of effects) {
          if (namespace === REMOVED) continue;
          if (value === undefined || (endsInMs ?? 1) <= 0) expected.delete(key);
          else expected.set(key, contentOf(value, deadlineOf(endsInMs)));
        }
      }
      start = end;
    }
    expect(contents()).toEqual(expected);
  });
  fc.assert(property, { numRuns: 100 * EFFORT });
});

test('a full replica loses no edit of a collection that the cleaner moves to make room for it', () => {
  const { applier, held, spaces } = setUp();
  const { engine } = spaces;
  const [domain] = spaces.all();
  const apply = (effects: Buffer): void => {
    applier.begin();
    applier.apply(held, withView(new Uint8Array(effects)), 0, effects.length);
  };
  const setString = (key: number, value: string | undefined): void =>
    apply(encode([{ namespace: NAMESPACE, key, value, endsInMs: undefined }]));
  const name = Buffer.from('set');
  let [members, strings] = [0, 0];
  while (members < 20) apply(encodeAddition(name, members++));
  while (strings < 2000 && engine.allocator.isFreeFor(domain, 8192))
    setString(strings++, 'x'.repeat(1000));
  const first = engine.find(domain, name, 0, name.length);
  // The set takes the place of evicted strings, which leave holes in all segments.
  for (const remainder of [0, 1, 2]) {
    for (let key = remainder; key < strings; key += 4) {
      setString(key, undefined);
      for (let left = 3; left > 0; left--) apply(encodeAddition(name, members++));
    }
  }

  const ref = engine.find(domain, name, 0, name.length);
  expect([0, first]).not.toContain(ref);
  engine.collections.set.open(ref);
  expect(engine.collections.set.count).toBe(members);
  expect(held.isLacking).toBe(false);
});

const [SOURCE, TARGET] = [Buffer.from('source'), keyOf(0)];
const encodeMove = (kind: typeof EDIT.same | typeof EDIT.take): Buffer =>
  encodeEdit(TARGET, (journal) => journal.becomes(kind, SOURCE, 0, SOURCE.length));

test.each<[string, Buffer, boolean]>([
  ['a string', encode([{ namespace: NAMESPACE, key: 0, value: 'v', endsInMs: undefined }]), false],
  ['a new set', encodeAddition(TARGET, 0), false],
  ['a rename', encodeMove(EDIT.take), false],
  ['a copy', encodeMove(EDIT.same), false],
  ['a copy in steps', encodeMove(EDIT.same), true],
])('above its limit, a replica stores %s or is marked incomplete', (_title, encoded, isInSteps) => {
  const outcomes = new Set<boolean>();
  // Its own keys run out at each of the reservations in turn.
  for (let ownCount = 0; ownCount < 40; ownCount++) {
    const { applier, held, spaces } = setUp(4 * 1024 ** 2);
    const { engine } = spaces;
    const [domain] = spaces.all();
    const apply = (effects: Buffer): void => {
      applier.begin();
      applier.apply(held, withView(new Uint8Array(effects)), 0, effects.length);
    };
    held.complete();
    const own = engine.addDomain(1, 'lru');
    for (let key = 0; key < ownCount; key++) store(engine, own, `${key}`, Buffer.alloc(12_000));
    apply(encodeAddition(SOURCE, 0));
    const filler = { namespace: NAMESPACE, value: 'x'.repeat(10_000), endsInMs: undefined };
    apply(encode(Array.from({ length: 240 }, (_, at) => ({ ...filler, key: at + 1 }))));
    engine.setMemoryBytes(1024 ** 2);
    expect(held.isLacking).toBe(false);

    const steps = applier.storeInSteps(held, withView(new Uint8Array(encoded)), 0);
    let step = isInSteps ? steps.next() : { done: true, value: false };
    while (step.done !== true) step = steps.next();
    if (!step.value) apply(encoded);
    expect(engine.findCopy(domain, TARGET, 0, TARGET.length) === 0).toBe(held.isLacking);
    outcomes.add(held.isLacking);
  }
  expect(outcomes.size).toBe(2);
});

test('a resync ignores stale bytes in its pooled buffer', () => {
  const { applier, held, contents, spaces, lookedUp } = setUp();
  const own = { namespace: NAMESPACE, key: 1, value: 'own', endsInMs: undefined };
  const pooled = takeAtLeast(POOLED_BYTES_MIN);
  pooled.set(encode([own, { ...own, namespace: REMOVED }]));
  giveBytes(pooled);

  const deferred: Array<() => void> = [];
  const resync = new Resync(held, {
    isRead: () => false,
    finishReads: () => {},
    runtime: {
      clock: { monotonicUs: () => 0, wallUs: () => NOW_MS * 1000 },
      timers: { after: () => ({ cancel() {} }), defer: (run) => void deferred.push(run) },
      log: { write() {} },
    },
    spaces,
    isBuffered: true,
    apply: (effects, start, end) => {
      expect(effects.buffer).toBe(pooled.buffer);
      applier.begin();
      applier.apply(held, effects, start, end, true);
    },
    prune: (done) => done(),
    onEnd() {},
  });
  const effects = encode([own]);
  resync.add(effects, 0, effects.length);
  resync.complete(() => {});
  for (const run of deferred) run();

  expect(contents()).toEqual(new Map([[1, contentOf('own', 0)]]));
  // On a node, looking up a database creates it.
  expect([...lookedUp]).toEqual([NAMESPACE]);
});

test.each([
  ['the same run', true],
  ['a later run', false],
])('a resync without memory reports whether a rename in %s has cut off a value', (_, isSame) => {
  const { applier, held, spaces } = setUp();
  held.resetForSync({ epoch: asEpoch(1), offset: 100 });
  spaces.engine.tables.bytesOfOthers += spaces.engine.memoryBytes * 0.9;
  const resync = new Resync(held, {
    spaces,
    runtime: {
      clock: { monotonicUs: () => 0, wallUs: () => NOW_MS * 1000 },
      timers: { after: () => ({ cancel() {} }), defer() {} },
      log: { write() {} },
    },
    isBuffered: true,
    isRead: () => false,
    finishReads: () => {},
    apply: (effects, start, end) => applier.apply(held, effects, start, end, true),
    prune: (done) => done(),
    onEnd() {},
  });
  const add = (effects: Buffer) => resync.add(effects, 0, effects.length);
  held.halfApplied = new Set();
  add(encode([{ namespace: NAMESPACE, key: 1, value: undefined, endsInMs: undefined }]));
  expect(held.reached.offset).toBe(100);
  if (!isSame) held.halfApplied = new Set();
  add(encodeMove(EDIT.take));
  expect(held.reached.offset).toBe(isSame ? 0 : 100);
});
