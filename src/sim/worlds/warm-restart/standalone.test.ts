/** Repeated restarts of a standalone node, with simulated disk faults. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { EFFORT, IS_CAMPAIGN } from '../../../../test/harness/effort.ts';
import { DATA_FILE, type WarmRestartRules } from '../../../node/index.ts';
import { chooseBy } from '../../kernel/crash-states.ts';
import { Stream, type Draws } from '../../kernel/keyed-random.ts';
import type { SimProcess } from '../../kernel/process.ts';
import {
  Application,
  DOWNTIME_MS_MAX,
  runSeeds,
  STALE,
  STANDALONE,
  WarmWorld,
} from '../../../../test/harness/simulated/warm-restart.ts';

const SEEDS = 3;
const ROUNDS = 30;
const CRASH_MODES = ['keep', 'drop', 'mix'] as const;
const CALLS = [
  'append',
  'sync',
  'read',
  'rename',
  'remove',
  'syncDirectory',
  'openAppend',
] as const;

class Run {
  readonly world: WarmWorld;
  readonly process: SimProcess;
  readonly application: Application;
  readonly draws: Draws;

  constructor(seed: number, rules: Partial<WarmRestartRules> = {}, valueBytes = 300) {
    this.world = new WarmWorld({ seed, rules, nodes: ['n1'] });
    const { cluster } = this.world;
    cluster.addNode(STANDALONE);
    cluster.until(() => this.machine.isListening);
    for (const name of ['m1', 'n1', 'x1']) cluster.process(name).kill();
    this.process = cluster.process(STANDALONE);
    this.application = new Application(this.world, STANDALONE, 12, valueBytes);
    this.draws = new Stream(seed, 'warm restart').sequence(0);
    this.application.fill();
  }

  get machine() {
    return this.world.machine(STANDALONE);
  }

  get log(): string {
    return this.machine.log.join('\n');
  }

  get file(): Uint8Array | undefined {
    return this.process.disk.image().files.get(DATA_FILE);
  }

  replaceFile(bytes: Uint8Array): void {
    const { disk } = this.process;
    disk.restart({ ...disk.image(), files: new Map([[DATA_FILE, bytes]]) });
  }

  crash(): void {
    if (this.draws.chance([1, 3])) this.process.kill();
    else this.process.losePower(this.draws.pick(CRASH_MODES));
  }

  /** Arms a fault for the next start or stop, with a probability of 50%. */
  disturb(): void {
    const { draws, process, machine } = this;
    const { disk } = process;
    const faults = [
      () => process.dieAtEffect(draws.between(1, 16), () => this.crash()),
      () => machine.trouble.failing.push({ call: draws.pick(CALLS), times: 1 }),
      () => (disk.capacityBytes = disk.bytesUsed + draws.below(4000)),
    ];
    if (draws.chance([1, 2])) draws.pick(faults)();
  }

  heal(): void {
    this.process.disarm();
    this.process.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    this.machine.trouble.failing = [];
  }

  damage(file: Uint8Array): void {
    const { draws } = this;
    const { disk } = this.process;
    const sectors = disk.settledSectors.filter(({ path }) => path === DATA_FILE);
    const ofBytes = [
      () => disk.rot(DATA_FILE, draws.below(file.length), draws.below(8)),
      () => this.replaceFile(file.slice(0, draws.below(file.length))),
    ];
    const ofSectors = [
      () => disk.loseWrite(draws.pick(sectors)),
      () => disk.misdirectWrite(draws.pick(sectors), draws.pick(sectors)),
    ];
    draws.pick(sectors.length === 0 ? ofBytes : [...ofBytes, ...ofSectors])();
  }

  /** @returns whether all data has to be back after the next start */
  stayDown(): boolean {
    const { draws, process, file } = this;
    if (draws.chance([1, 3])) process.disk.crash(chooseBy(draws.pick(CRASH_MODES), draws));
    const what = draws.below(8);
    if (what === 0 && file !== undefined && this.file !== undefined) this.damage(file);
    else if (what === 1 || what === 2) {
      // A long downtime, which a clock that was set back hides.
      process.clock.stepWall((what === 1 ? 1 : -1) * 2000 * DOWNTIME_MS_MAX);
      this.application.invalidate();
    } else return this.machine.hasSaved;
    return false;
  }

  /**
   * @param checksLoss whether to check for missing keys as well as stale values
   * @returns how many restarts kept the data
   */
  restartOften(checksLoss: boolean): number {
    const { world, draws, application } = this;
    let warmStarts = 0;
    for (let round = 0; round < ROUNDS; round++) {
      application.change(draws);
      if (draws.chance([1, 4])) this.crash();
      else {
        this.disturb();
        world.stop(STANDALONE);
      }
      this.heal();
      let isKept = this.stayDown();
      this.disturb();
      world.start(STANDALONE);
      this.heal();
      if (world.isDown(STANDALONE)) {
        // It may have removed its file already.
        isKept &&= this.file !== undefined;
        world.start(STANDALONE);
      }
      const missing = application.check();
      if (!checksLoss) continue;
      if (isKept) assert.equal(missing, 0, this.log);
      if (missing > 0) assert.match(this.log, /starting empty|is not used/);
      if (missing > 0) assert.deepEqual(world.ask(STANDALONE, ['DBSIZE']), ['0']);
      warmStarts += Number(isKept);
    }
    return warmStarts;
  }
}

test('no stale value is resurrected, and a save reported as successful is loaded in full', () => {
  let warmStarts = 0;
  runSeeds(SEEDS * EFFORT, (seed) => {
    // With the large values, the file has several frames.
    warmStarts += new Run(seed, {}, seed % 3 === 0 ? 100_000 : 300).restartOften(true);
  });
  expect(warmStarts).toBeGreaterThan((SEEDS * ROUNDS) / 6);
});

test.for<[string, Partial<WarmRestartRules>]>([
  ['the removal of the file is not synced', { syncsRemoval: () => false }],
  ['the downtime is not limited', { faultOfDowntime: (ms) => (ms < 0 ? 'negative' : undefined) }],
  [
    'a clock that was set back is trusted',
    { faultOfDowntime: (ms, msMax) => (ms > msMax ? 'too long' : undefined) },
  ],
])('a stale value is resurrected if %s', ([, rules]) => {
  expect(() => runSeeds(10 * SEEDS, (seed) => new Run(seed, rules).restartOften(false))).toThrow(
    STALE,
  );
});

test('a flipped bit or a truncation is noticed anywhere in the file', () => {
  const run = new Run(1, {}, 0);
  run.world.ask(STANDALONE, ['FLUSHALL'], ['SET', 'a', '1']);
  run.world.stop(STANDALONE);
  const file = run.file ?? assert.fail();
  const flipped = (at: number) => file.with(at, file[at] ^ (1 << (at % 8)));
  for (let at = 0; at < file.length; at += IS_CAMPAIGN ? 1 : 7) {
    for (const [bytes, reason] of [
      [flipped(at), /is not used: the file (is damaged|has an unknown format|has format version)/],
      [file.slice(0, at), /is not used: the file is truncated/],
    ] as const) {
      run.replaceFile(bytes);
      run.world.start(STANDALONE);
      assert.match(run.log, reason);
      assert.equal(run.world.cluster.nodes.get(STANDALONE)?.defaultDomain.items, 0);
      run.process.kill();
    }
  }
  run.replaceFile(file);
  run.world.start(STANDALONE);
  expect(run.world.ask(STANDALONE, ['GET', 'a'])).toEqual(['1']);
});

test('a full disk is reported, and leaves no file', () => {
  const run = new Run(1);
  run.process.disk.capacityBytes = 1000;
  run.world.stop(STANDALONE);
  expect(run.log).toMatch(/the data was not saved: ENOSPC/);
  expect([...run.process.disk.image().files.keys()]).toEqual([]);
});

test('a node that keeps stopping right after its start does not extend the maximum downtime', () => {
  const run = new Run(1);
  const restartAfter = (downtimeMs: number): number => {
    run.world.stop(STANDALONE);
    run.process.clock.stepWall(downtimeMs * 1000);
    run.world.start(STANDALONE);
    return run.application.check();
  };
  expect(restartAfter(0.6 * DOWNTIME_MS_MAX)).toBe(0);
  run.world.cluster.run(11_000);
  expect(restartAfter(0.6 * DOWNTIME_MS_MAX)).toBe(0);
  run.application.fill();
  expect(restartAfter(0.6 * DOWNTIME_MS_MAX)).toBe(0);
  expect(restartAfter(0.6 * DOWNTIME_MS_MAX)).toBe(12);
  expect(run.log).toMatch(/the node was down for 13m, and --max-downtime is 10m/);
});

test('keys that expire during the downtime leave no empty buckets to scan', () => {
  const { world, process } = new Run(1);
  const pairs = Array.from({ length: 2000 }, (_, at) => [`${at}`, '1']).flat();
  world.ask(STANDALONE, ['FLUSHALL'], ['MSETEX', '2000', ...pairs, 'EX', '30'], ['SET', 'a', '1']);
  world.stop(STANDALONE);
  process.clock.stepWall(60_000_000);
  world.start(STANDALONE);
  expect(world.ask(STANDALONE, ['SCAN', '0', 'COUNT', '20'])).toEqual(['0,a']);
});
