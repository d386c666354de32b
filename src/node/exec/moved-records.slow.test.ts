/**
 * No command uses a record's address after the cleaner may have moved it. On a full node the cleaner
 * runs within some writes and between some turns. Here it moves every record at each such point, on the
 * primary and on its replica.
 */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { STREAM_SURVIVORS, STREAM_WRITES } from '../../engine/arena.ts';
import { Cleaner } from '../../engine/cleaner.ts';
import type { Engine } from '../../engine/index.ts';
import { slotOfText } from '../../sim/worlds/cluster/parts.ts';
import { loadRequests } from '../../../test/conformance/costs.ts';
import { TYPES } from '../../../test/conformance/examples.ts';
import type { Ask } from '../../../test/conformance/outcomes.ts';
import { sample } from '../../../test/conformance/sample.ts';
import { outcomeOf, trialsOf } from '../../../test/conformance/trials.ts';
import {
  collectionSequences,
  dataSequences,
  geoAndCountSequences,
  streamSequences,
} from '../../../test/differential/property.ts';
import { EFFORT, runs } from '../../../test/harness/effort.ts';
import { FIRST, withMemory, World } from '../../../test/harness/simulated/suspended-work.ts';

const SIZES = { small: 8, 'medium @all': 300, 'large @all': 4800 };

function moveAll({ arena }: Engine, cleaner: Cleaner): void {
  const segments = Math.ceil(arena.bytesReserved / arena.segmentBytes);
  for (const stream of [STREAM_WRITES, STREAM_SURVIVORS] as const) arena.openSegment(8, stream);
  for (let left = segments + 1; left > 0; left--) cleaner.clean(Infinity);
}

class MovingWorld {
  readonly world: World;
  /** Off while the data of a trial is loaded and read. */
  isMoving = false;
  readonly #movers: Array<() => void>;
  readonly #client;

  constructor() {
    const created = vi.spyOn(Cleaner.prototype, 'inTurns');
    this.world = new World(withMemory, 500, { slot: slotOfText(FIRST) });
    const engines = [...this.world.cluster.nodes.values()].map(({ engine }) => engine);
    const cleaners = created.mock.contexts.filter((it) => it instanceof Cleaner);
    created.mockRestore();
    assert.equal(cleaners.length, engines.length);
    this.#movers = engines.map((engine, at) => {
      const move = (): void => (this.isMoving ? moveAll(engine, cleaners[at]) : undefined);
      const { allocator } = engine;
      const reserveInSegment = allocator.reserveInSegment.bind(allocator);
      const provide = allocator.provide.bind(allocator);
      allocator.reserveInSegment = (domain, bytes) => {
        move();
        return reserveInSegment(domain, bytes);
      };
      allocator.provide = (bytes) => {
        move();
        provide(bytes);
      };
      return move;
    });
    this.#client = this.world.connect('slow');
  }

  readonly ask: Ask = async (requests) => {
    const client = this.#client;
    for (const part of [requests.slice(0, -1), requests.slice(-1)]) {
      client.replies.length = client.received.length = 0;
      if (part.length > 0) client.send(...part);
      for (let ms = 0; client.replies.length < part.length; ms += 2) {
        assert(ms < 120_000, 'a request is not answered');
        this.world.cluster.run(2);
        for (const move of this.#movers) move();
      }
    }
    return client.received.join('');
  };

  expectReplicated(title?: string): void {
    const { world } = this;
    const { cluster } = world.node(world.cluster.nodeOf(FIRST, 'replica'));
    const held = cluster?.replication.held(world.cluster.shardOf(FIRST).id);
    world.untilReplicated();
    expect(held?.isLacking, title).toBe(false);
    world.expectReplicated();
  }
}

describe.each(Object.entries(SIZES))('while all records move, %s', (name, size) => {
  test('requests have the same outcome, also on a replica', async () => {
    const [calm, moving] = [new MovingWorld(), new MovingWorld()];
    const all = trialsOf(size);
    // A replica replays these by name.
    const whole = all.filter(({ title }) => /^(rename|copy), .*directly/.test(title));
    for (const trial of [...whole, ...sample(all, size === SIZES['large @all'] ? 40 : 6, name)]) {
      const ask: Ask = async (requests) => {
        if (requests !== trial.requests) return moving.ask(requests);
        moving.world.untilReplicated();
        moving.isMoving = true;
        const reply = await moving.ask(requests);
        moving.expectReplicated(trial.title);
        moving.isMoving = false;
        return reply;
      };
      expect(await outcomeOf(ask, trial), trial.title).toEqual(await outcomeOf(calm.ask, trial));
    }
  });

  test.each(TYPES)('values of type %s are copied by a full sync @all', async (type) => {
    const moving = new MovingWorld();
    await moving.ask([...loadRequests(type, size)]);
    moving.world.forceFullSync();
    moving.isMoving = true;
    moving.expectReplicated();
  });
});

const SEQUENCES = { collectionSequences, dataSequences, geoAndCountSequences, streamSequences };
const WAIT_MS = 500;

test.each(Object.entries(SEQUENCES))(
  '%s get the same replies while all records move',
  async (_, all) => {
    const [calm, moving] = [new MovingWorld(), new MovingWorld()];
    moving.isMoving = true;
    const property = fc.asyncProperty(all, async ({ steps }) => {
      for (const step of [['FLUSHALL'], ...steps]) {
        if (step === 'wait') for (const { world } of [calm, moving]) world.cluster.run(WAIT_MS);
        else {
          const { wallUs, nowMs } = calm.world.cluster;
          const request = step.map((token) => {
            if (typeof token === 'string') return token;
            const fromMs = token.time.endsWith('-at') ? wallUs / 1000 + nowMs : 0;
            return `${Math.floor(fromMs) + (token.time.startsWith('soon') ? WAIT_MS / 2 : 1e9)}`;
          });
          expect(await moving.ask([request]), request.join(' ')).toBe(await calm.ask([request]));
        }
      }
      for (const each of [calm, moving]) each.expectReplicated();
    });
    await fc.assert(property, { numRuns: runs(40) * EFFORT, endOnFailure: true });
  },
);
