/** Which hot keys the leader persists, and how many events it emits. */
import { expect, test } from 'vitest';
import {
  reportedKeySchema,
  nodeIdOfName,
  type AuditEvent,
  type ReportedKey,
} from '../../model/index.ts';
import { ClusterState, HotKeyReports } from '../fleet/index.ts';
import { watchOf, putNode, applyTo } from '../fleet/test-support.ts';
import { HotKeyLoop } from './hot-keys.ts';

const node = nodeIdOfName('n1');

/** A leader's loop over a store in which every commit succeeds. */
class World {
  readonly state = new ClusterState();
  readonly events: AuditEvent[] = [];
  nowUs = 0;
  #reports = new HotKeyReports();
  #loop = new HotKeyLoop(this.#reports);

  constructor() {
    applyTo(this.state, [putNode('n1')]);
  }

  /** Simulates a leader change: in-memory state is lost. */
  replaceLeader(): void {
    this.#reports = new HotKeyReports();
    this.#loop = new HotKeyLoop(this.#reports);
  }

  run(seconds: number, hot: readonly string[]): void {
    for (let second = 0; second < seconds; second++) {
      this.nowUs += 1_000_000;
      const keys = hot.map((key): ReportedKey => ({ ...HOT, key }));
      this.#reports.take(
        { id: node, keys: [...keys, { ...HOT, key: 'warm', isSpread: false }] },
        this.nowUs,
      );
      const fleet = watchOf(this.state).tick(this.nowUs);
      const { commit } = this.#loop.step(fleet, { nowUs: this.nowUs, wallMs: this.nowUs / 1000 });
      this.events.push(...(commit?.events ?? []));
      applyTo(this.state, commit?.transaction().changes ?? []);
    }
  }

  told(): string[] {
    return this.events.splice(0).map(({ operation, subject }) => `${operation} ${subject}`);
  }
}

const HOT = reportedKeySchema.parse({
  key: '',
  isCut: false,
  tenant: 'shop',
  shard: 0,
  opsPerSecond: 5000,
  bytesPerSecond: 1,
  isSpread: true,
  minute: { opsPerSecond: 5000, bytesPerSecond: 1 },
});

test('a key gets one event when it becomes hot and one when it cools, across leaders', () => {
  const world = new World();
  world.run(3, ['a']);
  expect(world.told()).toEqual(['hotkey.spread key a']);
  world.replaceLeader();
  world.run(1, []);
  world.run(5, ['a']);
  expect(world.told()).toEqual([]);
  world.run(9, []);
  expect(world.told()).toEqual([]);
  world.run(2, []);
  expect(world.told()).toEqual(['hotkey.release key a']);
  expect(world.state.hotKeys.size).toBe(0);
});

test('hot key events are rate-limited, and every spread has a matching release', () => {
  const world = new World();
  for (let round = 0; round < 4000; round++)
    world.run(20, round % 2 === 0 ? [`k${round % 50}`] : []);
  world.run(20, []);
  const reported = world.told();
  expect(reported.length).toBeGreaterThan(30);
  // A burst of 16, then one every five minutes, with two events each.
  expect(reported.length).toBeLessThan(2 * (16 + (4001 * 20) / 300 + 1));
  const begun = reported.filter((event) => event.startsWith('hotkey.spread')).length;
  expect(begun * 2).toBe(reported.length);
});
