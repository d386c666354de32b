/** `cluster stop`, and restarts of single nodes, with crashes, disk faults and old files. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { EFFORT, IS_CAMPAIGN } from '../../../../test/harness/effort.ts';
import { DATA_FILE, type WarmRestartRules } from '../../../node/index.ts';
import { NODES } from '../../../../test/harness/simulated/cluster.ts';
import type { DiskImage } from '../../kernel/disk-files.ts';
import { Stream } from '../../kernel/keyed-random.ts';
import {
  Application,
  DOWNTIME_MS_MAX,
  runSeeds,
  STALE,
  WarmWorld,
  type WarmWorldOptions,
} from '../../../../test/harness/simulated/warm-restart.ts';

const SEEDS = 2;
const ROUNDS = 4;
const KEYS = 18;
const WAIT_MS = 15_000;
/** A load then takes longer than a lease. */
const SLOW_DISK_US = 700_000;

class Run extends WarmWorld {
  readonly application = new Application(this, 'x1', KEYS);

  constructor(options: WarmWorldOptions = {}) {
    super(options);
    this.application.fill();
  }

  answer(operation: string, input = {}): string {
    const outcome = this.cluster.call(operation, input);
    return outcome?.ok === false ? outcome.error.message : JSON.stringify(outcome?.body);
  }

  logOf(name: string): string {
    return this.machine(name).log.join('\n');
  }

  stopCluster(force = false): void {
    assert.match(this.answer('cluster.stop', { waitMs: WAIT_MS, force }), /"nodes"/);
    this.cluster.until(() => NODES.every((name) => this.isDown(name)));
  }

  startAll(): void {
    for (const name of NODES) if (this.isDown(name)) this.start(name);
  }

  untilHealthy(): void {
    for (let tick = 0; !this.answer('cluster.status').includes('"health":"healthy"'); tick++) {
      assert(tick < 200, this.answer('cluster.status'));
      this.cluster.run(500);
    }
    // Proxies reconnect.
    this.cluster.run(1000);
  }
}

/** @returns how many times a node loaded its data */
function restartOften(seed: number, rules: Partial<WarmRestartRules> = {}): number {
  const run = new Run({ seed, rules });
  const { cluster, application } = run;
  const draws = new Stream(seed, 'warm restart').sequence(0);
  const oldImages = new Map<string, DiskImage>();
  const use = (): void => {
    application.change(draws);
    // A failover may lose writes that are not replicated yet.
    cluster.run(300);
    application.check();
  };
  const disturb = (name: string): void => {
    const process = cluster.process(name);
    const faults = [
      () => process.dieAtEffect(draws.between(1, 60), () => process.losePower('mix')),
      () => run.machine(name).trouble.failing.push({ call: 'any', times: 1 }),
      () => run.machine(name).trouble.failing.push({ call: 'remove', times: 3 }),
    ];
    if (draws.chance([1, 5])) draws.pick(faults)();
  };
  const heal = (name: string): void => {
    cluster.process(name).disarm();
    run.machine(name).trouble.failing = [];
  };
  let loads = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const some = draws.some(NODES, [2, 3]);
    for (const name of NODES) disturb(name);
    draws.pick([
      () => run.stopCluster(true),
      () => run.stopCluster(true),
      () => run.stop(...some),
      () => some.forEach((name) => cluster.process(name).kill()),
    ])();
    for (const name of NODES) heal(name);
    if (draws.chance([1, 2])) {
      cluster.process('m1').kill();
      cluster.process('m1').start();
    }
    for (const name of NODES.filter((each) => run.isDown(each))) {
      const { disk } = cluster.process(name);
      const [old, image] = [oldImages.get(name), disk.image()];
      // As from a backup of the volume.
      if (old !== undefined && draws.chance([1, 2])) disk.restart(old);
      else if (draws.chance([1, 6])) disk.rot(DATA_FILE, draws.below(400), 0);
      if (image.files.has(DATA_FILE)) oldImages.set(name, image);
      if (draws.chance([1, 6])) cluster.run(WAIT_MS + 11_000);
      run.machine(name).diskUs = draws.chance([1, 2]) ? SLOW_DISK_US : 100;
      disturb(name);
      run.start(name);
      cluster.run(draws.below(1500));
      use();
      heal(name);
    }
    run.startAll();
    cluster.until(() => cluster.hasLeader);
    run.untilHealthy();
    use();
    loads += NODES.filter((name) => run.logOf(name).includes('warm restart: loaded')).length;
  }
  return loads;
}

test('no stale value is resurrected, and the cluster becomes healthy again @all', () => {
  let loads = 0;
  runSeeds(SEEDS * EFFORT, (seed) => (loads += restartOften(seed)));
  expect(loads).toBeGreaterThan(0);
});

function startFromOldFile(run: Run): void {
  run.stopCluster();
  const { disk } = run.cluster.process('n1');
  const old = disk.image();
  run.startAll();
  run.untilHealthy();
  run.application.fill();
  run.stopCluster();
  disk.restart(old);
  run.startAll();
}

test('a client that accepts stale reads also waits for the load', () => {
  const run = new Run({});
  const { cluster } = run;
  const key = Array.from({ length: 99 }, (_, at) => `k${at}`).find(
    (it) => cluster.nodeOf(it) === 'n1',
  );
  assert(key !== undefined);
  run.ask('n1', ['SET', key, 'saved']);
  run.stopCluster();
  for (const name of ['n2', 'n3', 'n1']) run.start(name);
  run.machine('n1').diskUs = 5_000_000;
  cluster.until(() => cluster.nodes.get('n1')?.cluster?.isLoading === true);
  cluster.run(500);
  const [, value, count] = run.ask('n1', ['READONLY'], ['GET', key], ['DBSIZE']);
  expect(value).toMatch(/^(saved|CLUSTERDOWN)/);
  expect(count).not.toBe('0');
});

function writeDuringLoad(run: Run): void {
  run.stopCluster();
  for (const name of ['n2', 'n3', 'n1']) run.start(name);
  run.machine('n1').diskUs = 5_000_000;
  run.cluster.run(2000);
  run.application.fill();
}

describe.for<[string, Partial<WarmRestartRules>, (run: Run) => void]>([
  ['compares epochs', { isResumed: ({ primary }, self) => primary === self }, startFromOldFile],
  ['serves nobody during the load', { blocksClients: () => false }, writeDuringLoad],
])('a node %s', ([, bug, script]) => {
  const check = (rules: Partial<WarmRestartRules>): void => {
    const run = new Run({ rules });
    script(run);
    run.untilHealthy();
    run.application.check();
  };

  test('or a stale value would be resurrected', () => {
    expect(() => check({})).not.toThrow();
    expect(() => check(bug)).toThrow(STALE);
  });

  test.runIf(IS_CAMPAIGN)('or the seeded runs would fail', () => {
    expect(() => runSeeds(20, (seed) => restartOften(seed, bug))).toThrow(STALE);
  });
});

describe('cluster stop', () => {
  test('keeps every write that was acknowledged while it ran', () => {
    const run = new Run();
    const { cluster } = run;
    const client = cluster.connect(cluster.nodeOf('counter'));
    cluster.atLeader((peer) => peer.call('cluster.stop', {}, 5000, () => {}));
    while (!NODES.every((name) => run.isDown(name))) {
      if (!client.replies.includes('closed')) client.send(['INCR', 'counter']);
      cluster.run(1);
    }
    const acknowledged = client.replies.findLast((reply) => /^\d+$/.test(reply));
    cluster.run(30_000);
    expect(run.answer('cluster.status')).toContain('was stopped, and waits for n1, n2, n3');
    run.startAll();
    run.untilHealthy();
    expect(run.ask('x1', ['GET', 'counter'])).toEqual([acknowledged]);
    expect(run.application.check()).toBe(0);
    expect(run.answer('event.list')).toMatch(/loaded \d+ keys.*saved \d+ keys/);
  });

  test('is followed by a sync of the loaded data to the replicas', () => {
    const run = new Run();
    run.stopCluster();
    run.start('n2');
    run.start('n3');
    run.start('n1');
    run.machine('n1').diskUs = 12_000_000;
    run.cluster.run(3000);
    expect(run.answer('cluster.status')).toContain('saved data is being loaded on n1');
    expect(run.ask('n1', ['INFO', 'persistence'])[0]).toContain('loading:1');
    run.untilHealthy();
    run.cluster.process('n1').kill();
    run.cluster.run(4000);
    expect(run.application.check()).toBe(0);
  });

  test.for([
    ['a tenant is close to its quota', 3 * 1024 ** 2, 2300],
    ['the nodes are full', 1024 ** 3, 8000],
  ] as const)('keeps the keys if %s, and most are on one node', ([, maxMemoryBytes, count]) => {
    const run = new Run();
    run.answer('tenant.update', { name: 'default', maxMemoryBytes });
    const tag = run.application.keys.find((key) => run.cluster.nodeOf(key) === 'n3');
    const keys = Array.from({ length: count }, (_, at) =>
      at % 4 === 0 ? `${at}` : `{${tag}}${at}`,
    );
    for (let first = 0; first < count; first += count / 10) {
      const batch = keys.slice(first, first + count / 10);
      run.ask('x1', ...batch.map((key) => ['SET', key, 'x'.repeat(1000)]));
      run.cluster.run(1000);
    }
    const before = Number(run.ask('x1', ['DBSIZE'])[0]);
    run.stopCluster();
    for (const name of NODES) {
      run.start(name);
      run.machine(name).diskUs = SLOW_DISK_US;
      run.cluster.run(5000);
    }
    run.untilHealthy();
    run.cluster.run(5000);
    expect(before).toBeGreaterThan(2300);
    expect(run.ask('x1', ['DBSIZE'])).toEqual([`${before}`]);
  });

  test('makes FLUSHALL fail while a node is missing', () => {
    const run = new Run();
    run.stopCluster();
    run.start('n1');
    run.start('n2');
    run.cluster.run(3000);
    expect(run.ask('x1', ['FLUSHALL'])).toEqual(['closed']);
  });

  test('stops waiting for a node that returns too late, which then discards its data', () => {
    const run = new Run();
    const late = run.application.keys.filter((key) => run.cluster.nodeOf(key) === 'n3');
    run.stopCluster();
    run.start('n1');
    run.start('n2');
    run.cluster.run(WAIT_MS + 15_000);
    expect(run.answer('event.list')).toContain('not back within 15s');
    expect(run.application.check()).toBe(late.length);
    run.start('n3');
    run.untilHealthy();
    expect(run.logOf('n3')).toContain('is not used: its shards have had another primary');
    expect(run.ask('x1', ['DBSIZE'])).toEqual([`${KEYS - late.length}`]);
  });

  test('stops waiting for a node that is removed', () => {
    const run = new Run();
    run.stopCluster();
    run.start('n1');
    run.start('n2');
    run.cluster.run(2000);
    expect(run.answer('node.remove', { node: 'n3', force: true })).toContain('their data is lost');
    run.untilHealthy();
    run.application.fill();
    expect(run.application.check()).toBe(0);
  });

  test('discards the saved data after a long downtime', () => {
    const run = new Run();
    run.stopCluster();
    for (const { clock } of run.cluster.simulation.processes)
      clock.stepWall(2000 * DOWNTIME_MS_MAX);
    run.startAll();
    run.untilHealthy();
    expect(run.application.check()).toBe(KEYS);
    expect(run.answer('event.list')).toContain('is not used: the node was down for 21m');
  });

  test('discards the saved data after a metadata restore', () => {
    const run = new Run();
    const snapshot = run.cluster.snapshot();
    run.stopCluster();
    run.cluster.restore(snapshot);
    run.startAll();
    run.untilHealthy();
    expect(run.application.check()).toBe(KEYS);
    expect(run.logOf('n1')).toContain('is not used: it was saved in cluster');
  });

  test('is refused while a shard has no primary', () => {
    const run = new Run();
    for (const name of ['n1', 'n2']) run.cluster.process(name).kill();
    run.cluster.run(3000);
    expect(run.answer('cluster.stop')).toContain('data would be lost: no primary is up');
  });

  test('during a load saves all data again', () => {
    const run = new Run();
    run.stopCluster();
    for (const name of NODES) run.machine(name).diskUs = SLOW_DISK_US;
    for (const name of NODES) run.cluster.process(name).start();
    run.cluster.until(() => run.cluster.nodes.get('n1')?.warmRestart?.isBlocking === true);
    run.cluster.run(500);
    run.stopCluster();
    run.startAll();
    run.untilHealthy();
    expect(run.application.check()).toBe(0);
  });
});

test('a node that is partitioned during its load drops the shards that it lost', () => {
  const run = new Run();
  const { cluster, application } = run;
  run.stopCluster();
  run.start('n2');
  run.start('n3');
  cluster.run(3000);
  run.start('n1');
  run.machine('n1').diskUs = 20_000_000;
  cluster.until(() => cluster.nodes.get('n1')?.warmRestart?.isBlocking === true);
  const heal = cluster.cutOff('n1', ['m1', ...NODES]);
  cluster.run(15_000);
  application.fill();
  heal();
  cluster.until(() => run.logOf('n1').includes('dropped'));
  expect(run.logOf('n1')).toMatch(/dropped \d+ saved keys: their shards have had another primary/);
  run.untilHealthy();
  expect(application.check()).toBe(0);
});

describe('clean stops and starts lose no key', () => {
  /** Each downtime is longer than the wait for a crashed node, but not that for a stopped one. */
  function stopAndStart(seed: number): void {
    const run = new Run({ seed });
    const { cluster } = run;
    const draws = new Stream(seed, 'stops and starts').sequence(0);
    const leader = cluster.process('m1');
    if (draws.chance([2, 3])) {
      run.answer('cluster.stop');
      cluster.until(() => NODES.every((name) => run.isDown(name)));
    } else {
      // As when all machines shut down, and the meta peers go first.
      cluster.run(500);
      leader.kill();
      run.stop(...NODES);
      leader.start();
    }
    for (let step = 0; step < 6; step++) {
      const name = draws.pick(NODES);
      if (run.isDown(name)) run.start(name);
      else run.stop(name);
      cluster.run(draws.pick([0, 1, 2, 4, 8, 1000, 13_000]));
      if (!draws.chance([1, 6])) continue;
      leader.kill();
      leader.start();
    }
    run.startAll();
    cluster.until(() => cluster.hasLeader);
    run.untilHealthy();
    assert.equal(run.application.check(), 0, run.answer('event.list'));
  }

  test('in any order @all', () => {
    expect(() => runSeeds(4 * EFFORT, stopAndStart)).not.toThrow();
  });

  test('if a node stops again while the cluster resumes, at any moment of its start', () => {
    const run = new Run();
    const { cluster } = run;
    run.answer('cluster.stop');
    cluster.until(() => NODES.every((name) => run.isDown(name)));
    run.start('n2');
    for (const upMs of [0, 1, 2, 3, 5, 8, 2000]) {
      run.start('n1');
      cluster.run(upMs);
      run.stop('n1');
      cluster.run(300);
    }
    cluster.run(25_000);
    expect(run.answer('cluster.status')).toContain('wait for the saved data of n1');
    run.startAll();
    run.untilHealthy();
    expect(run.application.check()).toBe(0);
  });
});

test('usage that nodes have not reported is unknown, not zero', () => {
  const run = new Run();
  run.cluster.process('n1').kill();
  run.cluster.run(300);
  expect(run.answer('cluster.stop')).toContain('no recent report from n1');
  run.start('n1');
  run.untilHealthy();
  expect(run.answer('cluster.usage')).not.toContain('silentNodes');
  run.stopCluster();
  run.cluster.run(500);
  for (const read of ['cluster.usage', 'hotkey.list']) {
    expect(run.answer(read)).toMatch(/"silentNodes":\[.*"n2"/);
  }
  const limit = (maxMemoryBytes: number) =>
    run.answer('tenant.update', { name: 'default', maxMemoryBytes });
  expect(limit(2 ** 20)).toContain("the memory use of tenant 'default' is unknown");
  expect(limit(2 ** 31)).toContain('"revision"');
});
