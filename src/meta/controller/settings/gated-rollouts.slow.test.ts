/** Rollouts over noisy nodes: a good change completes, and a bad one stops at its canary. */
import { describe, expect, test } from 'vitest';
import {
  METADATA_KEYS,
  nodeIdOfName,
  type HeartbeatCall,
  type NodeId,
  type NodeRecord,
  type Rollout,
} from '../../../model/index.ts';
import { Xorshift } from '../../../engine/index.ts';
import { configOf } from '../../fleet/index.ts';
import { watchOf, nodeRecord, heartbeatFrom, TestStore } from '../../fleet/test-support.ts';
import { put } from '../../store/test-support.ts';
import { RolloutLoop } from './rollouts.ts';
import { putRollout } from './test-support.ts';

const SECOND_US = 1_000_000;

/** The effect of a change on a node that has applied it. */
interface Harm {
  readonly errors?: number;
  readonly slower?: number;
  readonly evictions?: number;
  /** It serves no request. */
  readonly isIdle?: boolean;
}

/** The metrics of one node, with its own baseline, noise and bursts. */
class NoisyNode {
  readonly id: NodeId;
  readonly record: NodeRecord;
  readonly #random: Xorshift;
  readonly #usual: { readonly perSecond: number; readonly p99Us: number; readonly errors: number };
  #burstSeconds = 0;
  #counts = { operations: 0, errors: 0, evicted: 0 };

  constructor(name: string, random: Xorshift) {
    this.#random = random;
    this.id = nodeIdOfName(name);
    this.record = nodeRecord(name, { memoryBytes: 100 });
    this.#usual = {
      perSecond: 50 * 2 ** this.#draw(7),
      p99Us: 500 * 2 ** this.#draw(5),
      errors: this.#draw(0.02),
    };
  }

  #draw(max: number): number {
    return (this.#random.next() / 2 ** 32) * max;
  }

  /** A factor around 1 that occasionally reaches 2. */
  #noise(): number {
    const sum = Array.from({ length: 6 }, () => this.#draw(1)).reduce((total, one) => total + one);
    return Math.exp((sum - 3) * 0.6);
  }

  /** Advances one second. */
  live(growth: number, harm: Harm): HeartbeatCall['measures'] {
    if (harm.isIdle === true) return { ...this.#counts, p99Us: null };
    if (this.#burstSeconds > 0) this.#burstSeconds--;
    else if (this.#draw(60) < 1) this.#burstSeconds = 1 + Math.floor(this.#draw(5));
    const isBurst = this.#burstSeconds > 0;
    const operations = Math.round(this.#usual.perSecond * growth * this.#noise());
    const errors = this.#usual.errors * this.#noise() + (isBurst ? 0.2 : 0) + (harm.errors ?? 0);
    const evictions = 0.02 * this.#noise() + (harm.evictions ?? 0);
    this.#counts = {
      operations: this.#counts.operations + operations,
      errors: this.#counts.errors + Math.round(operations * Math.min(1, errors)),
      evicted: this.#counts.evicted + Math.round(operations * evictions),
    };
    const slower = (harm.slower ?? 1) * (isBurst ? 8 : 1) * growth;
    return { ...this.#counts, p99Us: Math.round(this.#usual.p99Us * this.#noise() * slower) };
  }
}

class World extends TestStore {
  loop = new RolloutLoop();
  readonly events: string[] = [];
  /** Nodes from which the leader has no heartbeat. */
  readonly unheard = new Set<NodeId>();
  readonly #nodes: readonly NoisyNode[];
  readonly #heartbeats = new Map<NodeId, HeartbeatCall>();
  readonly #growth: number;
  #seconds = 1000;

  constructor(seed: number) {
    super();
    const random = new Xorshift(seed * 7919);
    const count = 2 + (random.next() % 9);
    this.#growth = 1 + (random.next() % 100) / 5000;
    this.#nodes = Array.from({ length: count }, (_, at) => new NoisyNode(`n${at}`, random));
    this.commit([
      ...this.#nodes.map(({ id, record }) => put(METADATA_KEYS.node(id), record)),
      ...putRollout('max-clients'),
    ]);
  }

  get rollout(): Rollout | undefined {
    return this.state.rollouts.get('main');
  }

  /** Advances one second, in which each node applies its assigned config. */
  pass(harm: Harm): void {
    this.#seconds++;
    const growth = this.#growth ** (this.#seconds - 1000);
    for (const node of this.#nodes) {
      const { version, values } = configOf(this.state, node.id);
      const measures = node.live(growth, values['max-clients'] === 2 ? harm : {});
      const fields = { configVersion: version, usedBytes: 60, memoryBytes: 100, measures };
      this.#heartbeats.set(node.id, heartbeatFrom(node.id, fields));
    }
    for (const id of this.unheard) this.#heartbeats.delete(id);
    const nowUs = this.#seconds * SECOND_US;
    const fleet = watchOf(this.state, { heartbeatOf: (id) => this.#heartbeats.get(id) }).tick(
      nowUs,
    );
    const { commit } = this.loop.step(fleet, { nowUs, wallMs: nowUs / 1000 });
    this.events.push(...(commit?.events ?? []).map(({ words: message }) => message));
    if (commit !== undefined) this.commit(commit.transaction().changes);
  }

  /** @returns the waves that it went through */
  run(harm: Harm, eachSecond: (second: number) => void = () => {}): string[] {
    const phases = new Set<string>();
    for (let second = 0; second < 400; second++) {
      this.pass(harm);
      eachSecond(second);
      const { phase = '', nodes = [] } = this.rollout ?? {};
      if (nodes.length > 0 || phase === 'rolled-back') phases.add(phase);
      if (phase === 'done' || phase === 'rolled-back') break;
    }
    return [...phases];
  }
}

test('no good change is stopped by noise, in a thousand rollouts @all', () => {
  const stopped: string[] = [];
  for (let seed = 1; seed <= 1000; seed++) {
    const world = new World(seed);
    if (world.run({}).at(-1) !== 'done') stopped.push(`${seed}: ${world.rollout?.error ?? 'slow'}`);
  }
  expect(stopped).toEqual([]);
});

describe('a bad change is rolled back at the canary', () => {
  const HARMS: Harm[] = [{ errors: 0.5 }, { slower: 20 }, { evictions: 0.5 }];

  test.each(HARMS)('if it causes %o', (harm) => {
    for (let seed = 1; seed <= 50; seed++) {
      const world = new World(seed);
      expect({ seed, phases: world.run(harm) }).toEqual({
        seed,
        phases: ['canary', 'rolled-back'],
      });
      expect(world.rollout?.error).toMatch(/^node n\d+: /);
    }
  });

  test('even if the controller is killed at any step', () => {
    for (let killedAt = 0; killedAt < 30; killedAt++) {
      const world = new World(killedAt + 1);
      const phases = world.run({ errors: 0.5 }, (second) => {
        if (second === killedAt) world.loop = new RolloutLoop();
      });
      expect({ killedAt, phases }).toEqual({ killedAt, phases: ['canary', 'rolled-back'] });
    }
  });
});

test('a wave whose traffic stops is reported as not checked', () => {
  const world = new World(1);
  world.run({ isIdle: true });
  expect(world.events[1]).toMatch(/not checked, because traffic has stopped: n\d/);
});

test('a new leader waits for a node of the wave that it has not heard from', () => {
  const world = new World(1);
  const phases = world.run({}, () => {
    if (world.rollout?.phase !== 'all' || world.unheard.size > 0) return;
    world.unheard.add(world.rollout.nodes[0]);
    world.loop = new RolloutLoop();
  });
  expect(phases.at(-1)).toBe('all');
  world.unheard.clear();
  expect(world.run({}).at(-1)).toBe('done');
});
