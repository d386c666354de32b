/** A replica that needs a new full sync may be promoted at any point of it. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { asEpoch, asShardId, slotOfKey } from '../../../model/index.ts';
import { shardsBySlot } from '../../../node/replication/index.ts';
import { idOf, ReplicationWorld } from '../../../../test/harness/simulated/replication.ts';

const TYPES = 5;
const slotOf = (number: number): number => {
  const key = Buffer.from(`key:${number}`);
  return slotOfKey(key, 0, key.length);
};
/** Keys of shard 0, which `a` leads and `b` follows. */
const NUMBERS = Array.from({ length: 300 }, (_, number) => number).filter((n) => slotOf(n) < 5000);
/** Two keys for each type of collection, between which it is renamed. */
const PAIRS = Array.from({ length: TYPES }, (_, type) =>
  NUMBERS.filter((number) => number % TYPES === type).slice(0, 2),
);
const STRINGS = NUMBERS.slice(-3);
const KEYS = [...PAIRS.flat(), ...STRINGS];
/** Each key is digested on its own. */
const BY_KEY = shardsBySlot(
  KEYS.map((key, id) => ({ id: asShardId(id), slotFirst: slotOf(key), slotLast: slotOf(key) })),
);

const change = fc.record({
  kind: fc.constantFrom('put', 'put', 'cut', 'rename', 'rename', 'string'),
  pair: fc.nat(TYPES - 1),
  element: fc.nat(60),
  afterUs: fc.nat(1500),
});
type Change = typeof change extends fc.Arbitrary<infer T> ? T : never;

/** The digest of each of `KEYS`; undefined where it is absent. */
type State = ReadonlyArray<number | undefined>;

class ResyncWorld extends ReplicationWorld {
  /** Each state of the primary since the last one that the replica acknowledged. */
  readonly states: State[] = [];
  /** Which key of each pair has the collection. */
  readonly #sides = PAIRS.map(() => 0);

  /** Ends when the replica has begun a full sync, after missing these changes. */
  constructor(seed: number, missed: readonly Change[], usedShare: number, elementBytes = 100) {
    super(seed, {}, 32 * 1024);
    for (const [number] of PAIRS) {
      for (let element = 0; element < 50; element++) {
        this.edit(number, element, 'x'.repeat(elementBytes));
      }
    }
    for (const number of STRINGS) this.write(`key:${number}`, 'first', 0);
    this.run(200);
    expect(this.stateOf('b')).toEqual(this.stateOf('a'));
    this.states.push(this.stateOf('a'));
    const [primary, replica] = [this.running('a'), this.running('b')];
    replica.engine.tables.bytesOfOthers += Math.floor(this.memoryBytes * usedShare);
    const { network } = this.simulation;
    const heal = this.cutOff(primary.process.name, [replica.process.name]);
    network.resetConnections(primary.process, replica.process);
    for (const one of missed) this.apply(one);
    // More than the backlog holds.
    const [filler] = this.keysOf(0, 400).slice(-1);
    for (const value of ['x'.repeat(40_000), 'y'.repeat(40_000), '']) this.write(filler, value, 0);
    heal();
    for (let ms = 0; !this.held.isBeingRenewed && ms < 10_000; ms++) this.run(1);
    expect(this.held.isBeingRenewed).toBe(true);
    primary.process.callbackUs = replica.process.callbackUs = 50;
  }

  get held() {
    const held = this.running('b').replication.held(asShardId(0));
    if (held === undefined) throw new Error('b holds shard 0');
    return held;
  }

  stateOf(name: string): State {
    const digests = this.node(idOf(name))?.digests(BY_KEY);
    return KEYS.map((_, id) => digests?.get(id)?.digest);
  }

  apply({ kind, pair, element }: Change): void {
    const side = this.#sides[pair];
    const number = PAIRS[pair][side];
    if (kind === 'string') this.write(`key:${STRINGS[pair % STRINGS.length]}`, `${element}`, 0);
    else if (kind !== 'rename') this.edit(number, element, kind === 'put' ? 'y' : undefined);
    else this.rename(number, PAIRS[pair][(this.#sides[pair] = 1 - side)]);
    this.states.push(this.stateOf('a'));
  }

  /** Kills the primary, and promotes the replica. Returns the offset that it reported. */
  failOver(): number {
    this.running('a').process.kill();
    const [{ offset }] = this.running('b').replication.seal([this.held.id], asEpoch(9));
    this.change(this.map.shards[0], { primary: idOf('b'), replicas: [] });
    for (let ms = 0; this.held.isClearing && ms < 5000; ms++) this.run(1);
    expect(this.held.isClearing).toBe(false);
    return offset;
  }
}

/** Runs `check` at a random point of a full sync, with writes before and during the sync. */
function duringSync(usedShare: number, check: (world: ResyncWorld) => void): void {
  const changes = fc.array(change, { maxLength: 12, size: 'max' });
  const afterUs = fc.nat(2 ** 30).chain((bits) => fc.constant((bits * 7919) % 30_000));
  const property = fc.property(fc.nat(), changes, changes, afterUs, (seed, missed, later, us) => {
    const world = new ResyncWorld(seed, missed, usedShare);
    const { queue } = world.simulation;
    queue.runUntil(queue.nowUs + us);
    for (const one of later) {
      world.apply(one);
      queue.runUntil(queue.nowUs + one.afterUs);
    }
    check(world);
  });
  fc.assert(property, { numRuns: 15 * EFFORT });
}

test('with free memory, the promoted replica has a state that its primary had', () => {
  const ages = new Set<string>();
  duringSync(0, (world) => {
    expect(world.failOver()).toBeGreaterThan(0);
    const state = world.stateOf('b');
    expect(world.states).toContainEqual(state);
    ages.add(String(state) === String(world.states[0]) ? 'old' : 'new');
  });
  expect(ages).toEqual(new Set(['old', 'new']));
});

test('with full memory, each key of the promoted replica is complete, and none is lost', () => {
  duringSync(0.8, (world) => {
    expect(world.failOver()).toBeGreaterThan(0);
    const state = world.stateOf('b');
    for (const [id, digest] of state.entries()) {
      expect(world.states.map((each) => each[id])).toContain(digest);
    }
    for (const pair of PAIRS.keys()) expect(state[2 * pair] ?? state[2 * pair + 1]).toBeDefined();
  });
});

test.each([0, 0.8])('the replica converges (%d of memory in use)', (usedShare) => {
  duringSync(usedShare, (world) => {
    const { engine } = world.running('b');
    world.run(500);
    expect(world.difference()).toBeUndefined();
    // The buffer is released.
    expect(engine.tables.bytesOfOthers).toBeLessThan(world.memoryBytes * usedShare + 100_000);
  });
});

test('a replica promoted while it applies a complete sync finishes it before it serves', () => {
  const put = { kind: 'put', element: 1, afterUs: 0 } as const;
  const missed = PAIRS.map((_, pair) => ({ ...put, pair }));
  const world = new ResyncWorld(1, missed, 0, 5000);
  const { queue } = world.simulation;
  const { engine } = world.running('b');
  const oldBytes = engine.arena.bytesLive;
  while (engine.arena.bytesLive === oldBytes) queue.runNext();
  expect(world.stateOf('b')).not.toEqual(world.states.at(-1));
  world.failOver();
  expect(world.stateOf('b')).toEqual(world.states.at(-1));
});

test('a replica that cannot buffer even one collection reports that it has lost data', () => {
  const world = new ResyncWorld(1, [], 0, 2000);
  const { engine } = world.running('b');
  engine.tables.bytesOfOthers += engine.memoryBytes - engine.arena.bytesLive - 60_000;
  const offsets = new Set<number>();
  for (let step = 0; !world.held.isWhole && step < 5000; step++) {
    offsets.add(Math.sign(world.held.reached.offset));
    world.run(1);
  }
  expect([...offsets]).toEqual([1, 0]);
});
