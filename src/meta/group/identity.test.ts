/** Lost and swapped disks may cost availability, but never acknowledged writes. */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { SimProcess } from '../../sim/index.ts';
import { put } from '../store/test-support.ts';
import { BOOTSTRAP_RULES, type BootstrapRules } from './bootstrap.ts';
import type { MetaPeer } from '../index.ts';
import { MetaWorld } from '../../../test/harness/simulated/meta.ts';

const PORT = 7500;
const STEP_MS = 900;

/** A meta group, with a record of the writes that it has acknowledged. */
class Story {
  readonly world: MetaWorld;
  readonly #acknowledged = new Set<string>();
  /** Processes whose disks hold data of the group. */
  #informed = new Set<SimProcess>();
  #writes = 0;

  constructor(bootstrapRules: Partial<BootstrapRules> = {}) {
    this.world = new MetaWorld({ options: { bootstrapRules } });
    this.write();
    this.check();
  }

  get running(): readonly MetaPeer[] {
    return this.world.processes.flatMap(({ name, status }) => {
      const peer = status === 'running' ? this.world.peers.get(name) : undefined;
      return peer === undefined ? [] : [peer];
    });
  }

  get leader(): MetaPeer | undefined {
    return this.running.find(({ isLeading }) => isLeading);
  }

  stop(process: SimProcess): void {
    process.kill();
    this.world.peers.delete(process.name);
  }

  start(process: SimProcess): void {
    if (process.status === 'down') process.start();
  }

  /** Spares the last disk with data: a total loss would be undetectable. */
  wipe(process: SimProcess): void {
    this.stop(process);
    if (this.#informed.size === 1 && this.#informed.has(process)) return;
    this.#informed.delete(process);
    process.disk.restart();
  }

  swap(one: SimProcess, other: SimProcess): void {
    for (const process of [one, other]) this.stop(process);
    const image = one.disk.image();
    one.disk.restart(other.disk.image());
    other.disk.restart(image);
    const swapped = new Map([
      [one, other],
      [other, one],
    ]);
    this.#informed = new Set([...this.#informed].map((each) => swapped.get(each) ?? each));
  }

  /** Attempts a write, and records it if it is acknowledged. */
  write(): void {
    this.#writes++;
    const key = `test/${this.#writes}`;
    const transaction = { compares: [], changes: [put(key, this.#writes)] };
    this.world.until('the group begins', () => this.#writes > 1 || this.leader !== undefined);
    this.leader?.store.commit(transaction, STEP_MS / 2, ({ kind }) => {
      if (kind === 'committed') this.#acknowledged.add(key);
    });
    this.world.run(STEP_MS / 2);
  }

  /** The recommended fix for a peer with a new disk: remove it, then add it again. */
  addAgain({ name }: SimProcess): void {
    this.leader?.group.remove(name, () => {});
    this.world.run(STEP_MS);
    this.leader?.group.add(name, { host: name, port: PORT }, () => {});
    this.world.run(STEP_MS);
  }

  /** Reads from every running peer. @returns how many answered */
  check(): number {
    const before = [...this.#acknowledged];
    let answers = 0;
    for (const { name, store } of this.running) {
      store.read({ prefix: 'test/' }, (outcome) => {
        if (outcome.kind === 'refused') return;
        answers++;
        const there = new Set(outcome.entries.map(({ key }) => key));
        const missing = before.filter((key) => !there.has(key));
        if (missing.length > 0) throw new Error(`${name} has lost ${missing.join(', ')}`);
      });
    }
    this.world.run(STEP_MS);
    for (const { name, store } of this.running) {
      const process = this.world.simulation.processNamed(name);
      const isInformed = store.view().list('test/').length > 0;
      if (process !== undefined && isInformed) this.#informed.add(process);
    }
    return answers;
  }
}

const peer = fc.nat({ max: 2 });
const steps = fc.array(
  fc.oneof(
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('stop'), peer }) },
    { weight: 5, arbitrary: fc.record({ kind: fc.constant('start'), peer }) },
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('wipe'), peer }) },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('swap'), peer }) },
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('write'), peer }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('addAgain'), peer }) },
  ),
  { minLength: 4, maxLength: 10 },
);

function play(story: Story, kind: string, process: SimProcess): void {
  const { processes } = story.world;
  const next = processes[(processes.indexOf(process) + 1) % processes.length];
  if (kind === 'stop') story.stop(process);
  else if (kind === 'start') story.start(process);
  else if (kind === 'wipe') story.wipe(process);
  else if (kind === 'swap') story.swap(process, next);
  else if (kind === 'addAgain') story.addAgain(process);
  else story.write();
}

/** `m1` has the last write, and is down while the others restart with empty disks. */
function loseTwoDisks(story: Story): void {
  const [first, second, third] = story.world.processes;
  for (const process of story.world.processes) story.stop(process);
  for (const process of [second, third]) {
    story.wipe(process);
    story.start(process);
  }
  story.world.run(3000);
  story.check();
  story.start(first);
  story.world.run(5000);
  story.check();
}

/** Acknowledged by `m1` and `m3`; then `m1` stops, `m3` gets a new disk, and `m2` restarts. */
function loseTheMajorityThatKnew(story: Story): void {
  const [first, second, third] = story.world.processes;
  story.stop(second);
  story.world.run(1000);
  story.write();
  story.stop(first);
  story.wipe(third);
  for (const process of [second, third]) story.start(process);
  story.world.run(3000);
  story.check();
  story.start(first);
  story.world.run(2000);
  expect(story.check()).toBeGreaterThan(0);
}

describe('a lost disk', () => {
  test('never loses acknowledged writes, in any order of stops and restarts', () => {
    fc.assert(
      fc.property(steps, (all) => {
        const story = new Story();
        for (const { kind, peer: at } of all) {
          play(story, kind, story.world.processes[at]);
          story.check();
        }
        for (const process of story.world.processes) story.start(process);
        story.world.run(1500);
        story.check();
      }),
      { numRuns: 8, seed: 1 },
    );
  });

  test('on two of three peers bootstraps no second group, and the peers report why', () => {
    const story = new Story();
    loseTwoDisks(story);
    const problems = story.running.map(({ problem }) => problem ?? '');
    expect(problems[0]).toContain('m2, m3 of 3 meta peers restarted with a different disk');
    expect(problems[0]).toContain('cachectl meta snapshot save');
    expect(problems[1]).toContain(
      'the data directory of m2 is empty, and m1 (m1:7500) has the data',
    );
    expect(problems[1]).toContain('cachectl meta snapshot save');
  });

  test('on a peer that acknowledged a write does not lose that write', () => {
    loseTheMajorityThatKnew(new Story());
  });

  test('is repaired by removing and adding its peer, without a restart', () => {
    const story = new Story();
    const [, , third] = story.world.processes;
    story.wipe(third);
    story.start(third);
    story.world.run(1000);
    expect(story.world.peers.get('m3')?.problem).toContain('cachectl meta remove m3');
    story.addAgain(third);
    story.world.until('it has all', () => {
      const own = story.world.peers.get('m3');
      return own?.problem === undefined && own?.store.view().list('test/').length === 1;
    });
    expect(story.leader?.peers().map(({ name }) => name)).toEqual(['m1', 'm2', 'm3']);
    expect(story.leader?.peers().every(({ isVoter }) => isVoter)).toBe(true);
  });

  test.each<[string, Partial<BootstrapRules>, (story: Story) => void]>([
    ['does not hear all before it founds', { mustHear: () => false }, loseTwoDisks],
    [
      'takes a name for an identity',
      {
        newPeerId: (name) =>
          BOOTSTRAP_RULES.newPeerId(name, { uint32: () => 0, bytes: (n) => new Uint8Array(n) }),
      },
      loseTheMajorityThatKnew,
    ],
  ])('is detected as data loss if a buggy peer %s', (_mistake, rules, lose) => {
    expect(() => lose(new Story(rules))).toThrow(/has lost|does not/);
  });
});
