/** Mutants of the control plane, each with the script in which a checker catches it. */
import { test } from 'vitest';
import type { LeaseTimes } from '../../../model/index.ts';
import { asPeerId } from '../../../raft/index.ts';
import { controlPlaneWorldWith, type ControlBugs } from '../control-plane/index.ts';
import {
  STORE_MEMBERS,
  type ControlOperation,
  type ControlOptions,
  type Keeper,
} from '../control-plane/scenario.ts';
import {
  assertCatches,
  calmScenario,
  Director,
  META_PEERS,
  runScript,
  until,
  type Script,
} from './test-support.ts';
import { DRIFT_PPM_MAX } from '../../runner/draw.ts';

const NODES = ['n1', 'n2', 'n3'];

/** Each node is a primary. A lease outlasts an election, and no wait is extended for lag. */
const OPTIONS: ControlOptions = {
  ...{ electionTimeoutMs: 300, heartbeatIntervalMs: 100, callTimeoutMs: 2000, watched: [] },
  ...{ snapshotChunkBytes: 4096, snapshotEveryEntries: 1000, trailingEntries: 10 },
  ...{ historyRevisionsMax: 1000, leaseMs: 3000, marginMs: 300, isImpatient: true },
  ...{ shards: 3, replicas: 1 },
};

const FAILOVER = 'control: a shard fails over';
const withoutMargin = ({ leaseMs }: LeaseTimes): number => leaseMs;

/** Time for the new primary to receive its map and a lease. */
const TAKEOVER_MS = 500;

interface Case {
  readonly mistakes: ControlBugs;
  readonly violation: RegExp;
  /** Default: the peers' disks. */
  readonly keeper?: Keeper;
  readonly operations?: readonly ControlOperation[];
  play(world: Director): Script;
}

const CASES: Readonly<Record<string, Case>> = {
  'leases have no margin for clock drift': {
    mistakes: {
      rules: { grantedMs: withoutMargin, heldMs: withoutMargin, graceMs: withoutMargin },
    },
    violation: /^one-leased-primary: /,
    *play(world) {
      for (const name of META_PEERS) world.process(name).clock.setDrift(DRIFT_PPM_MAX);
      world.process('n1').clock.setDrift(-DRIFT_PPM_MAX);
      world.partition('n1');
      yield world.reached(FAILOVER);
      yield world.elapsed(TAKEOVER_MS);
    },
  },
  'a new leader declares nodes dead at once': {
    mistakes: { rules: { graceMs: () => 0 } },
    violation: /^one-leased-primary: /,
    *play(world) {
      world.partition('n1');
      world.process(world.leader).kill();
      yield world.reached(FAILOVER);
      yield world.elapsed(TAKEOVER_MS);
    },
  },
  'an empty disk has the identity of the lost one': {
    mistakes: { bootstrapRules: { newPeerId: (name) => asPeerId(name) } },
    violation: /^no-exception: .* its disk was replaced/,
    *play(world) {
      const process = world.process(world.leader === 'm1' ? 'm2' : 'm1');
      process.losePower('drop');
      process.disk.restart();
      process.start();
      yield world.reached('control: a peer that lost its disk votes again');
    },
  },
  'writes to the store are not conditional on leadership': {
    mistakes: { externalRules: { demandsLead: () => false } },
    violation: /^no-exception: .* was written by another client/,
    keeper: 'store',
    // The client writes all the time.
    operations: Array.from({ length: 200 }, (_, id) => ({
      id,
      client: 0,
      thinkMs: 5,
      kind: 'put',
      key: 'a/1',
    })),
    *play(world) {
      const { leader } = world;
      // The leader's last write is delayed until its successor has read the log.
      const releaseOld = world.cut(leader, STORE_MEMBERS);
      yield world.elapsed(100);
      world.process(leader).pause();
      yield until('another peer leads', () => (world.subject.leader()?.name ?? leader) !== leader);
      const releaseNew = world.cut(world.leader, STORE_MEMBERS);
      releaseOld();
      yield world.elapsed(100);
      releaseNew();
      yield world.elapsed(TAKEOVER_MS);
    },
  },
  'heartbeats are answered without a read of the store': {
    mistakes: { rules: { confirmsLeadership: () => false } },
    violation: /^one-leased-primary: /,
    keeper: 'store',
    *play(world) {
      world.partition([world.leader, 'n1']);
      yield world.reached(FAILOVER);
      yield world.elapsed(TAKEOVER_MS);
    },
  },
};

test.each(Object.entries(CASES))('a checker notices if %s', async (_name, mutant) => {
  const { mistakes: bugs, violation, keeper = 'peers', operations, play } = mutant;
  const names = [...META_PEERS, ...(keeper === 'store' ? STORE_MEMBERS : []), ...NODES, 'c1'];
  await assertCatches(violation, (seed, isMutated) => {
    const world = controlPlaneWorldWith(isMutated ? bugs : {}, keeper);
    const scenario = calmScenario(world, seed, names, OPTIONS, operations);
    return runScript(world, scenario, function* (simulation, subject) {
      const director = new Director(simulation, subject);
      const serves = (name: string): boolean =>
        /^leased .* primary of \d/.test(subject.describe(director.process(name)));
      yield until('every node serves a shard', () => NODES.every(serves));
      yield* play(director);
    });
  });
});
