import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EFFORT, IS_CAMPAIGN } from '../../../../test/harness/effort.ts';
import { MUTANTS } from '../../../raft/testing/mutants.ts';
import { parseScenarioFile } from '../../scenarios/scenario-file.ts';
import { runScenario } from '../../runner/run.ts';
import { scenarioSchema } from '../../runner/scenario.ts';
import { calmScenario, Director, runScript, type Script } from '../mutant-scripts/test-support.ts';
import { raftWorld, raftWorldWith } from './index.ts';
import type { RaftOperation } from './scenario.ts';

/** Runs are slow on a busy machine; they are bounded by events, not by time. */
const TIMEOUT_MS = 300_000;

const scenarios = join(import.meta.dirname, '../../../../scenarios');

test('generated scenarios are valid, and have 3 or 5 peers', () => {
  const schema = scenarioSchema('raft', raftWorld.options, raftWorld.operation);
  const sizes = new Set<number>();
  for (let seed = 0; seed < 50; seed += 1) {
    const scenario = raftWorld.draw(seed);
    expect(schema.parse(scenario)).toEqual(scenario);
    sizes.add(scenario.peers.length);
  }
  expect(sizes).toEqual(new Set([3, 5]));
});

test('a replay makes the same random draws', { timeout: TIMEOUT_MS }, () => {
  for (let seed = 1; seed <= 2 * EFFORT; seed += 1) {
    const scenario = raftWorld.draw(seed);
    const { drawLog, traceHash } = runScenario(raftWorld, scenario, { record: true });
    expect(runScenario(raftWorld, scenario, { against: drawLog }).traceHash).toBe(traceHash);
  }
});

test.each(readdirSync(scenarios).filter((name) => name.endsWith('.yaml')))(
  'the scenario %s passes',
  { timeout: TIMEOUT_MS },
  (name) => {
    const file = parseScenarioFile(readFileSync(join(scenarios, name), 'utf8'), name, [raftWorld]);
    for (let seed = 1; seed <= 3 * EFFORT; seed += 1) {
      const { failure, injected } = runScenario(file.world, file.resolve(seed));
      expect(failure, `seed ${seed}`).toBeUndefined();
      expect(injected.size).toBeGreaterThan(0);
    }
  },
);

/** Runs a script on the voters m1 to m3 and the spare peer m4. */
async function expectPasses(operations: RaftOperation[], play: (group: Director) => Script) {
  const options = {
    ...raftWorld.draw(1).options,
    ...{ voters: 3, electionTimeoutMs: 300, heartbeatIntervalMs: 50, provesStability: true },
  };
  const scenario = calmScenario(raftWorld, 1, ['m1', 'm2', 'm3', 'm4'], options, operations);
  const { failure } = await runScript(raftWorld, scenario, (simulation, subject) =>
    play(new Director(simulation, subject)),
  );
  expect(failure).toBeUndefined();
}

test('a group with a learner, which may be about to vote, heals all of its peers', async () => {
  const members = { voters: ['m1', 'm2', 'm3'], learners: ['m4'] };
  await expectPasses(
    [{ id: 0, client: 0, thinkMs: 2000, kind: 'change', ...members }],
    function* (group) {
      yield group.elapsed(3000);
      for (let draw = 0; draw < 50; draw++) {
        expect(group.subject.core(group.simulation.stream('core').sequence(draw))).toHaveLength(4);
      }
    },
  );
});

test('leadership need not be stable while packets from before the calm are late', async () => {
  await expectPasses([], function* (group) {
    group.subject.healed(group.simulation.processes);
    group.subject.settle();
    const { leader } = group;
    const heal = group.partition(leader);
    yield group.elapsed(2000);
    expect(group.leader).not.toBe(leader);
    heal();
  });
});

/** The campaign checks that random runs catch each mutant within this number of seeds. */
const CAUGHT_WITHIN = {
  'vote-before-sync': 5,
  'candidacy-before-sync': 5,
  'ack-before-sync': 5,
  'leader-counts-unsynced-self': 5,
  'vote-twice-in-a-term': 40,
  'vote-survives-term': 5,
  'vote-for-shorter-log': 10,
  'forgets-lost-entries': 60,
  'commit-of-earlier-term': 30,
  'heartbeat-commits-unverified': 60,
  'sorts-numbers-as-text': 20,
  'silent-to-earlier-terms': 60,
  'deaf-leader-stays': 20,
  'no-loyalty': 40,
  'counts-every-vote': 10,
  'read-before-own-commit': 20,
  'change-without-joint': 40,
  'learners-count': 10,
  'leaves-joint-early': 10,
  'applies-retries': 5,
  'snapshot-without-sessions': 5,
} as const satisfies Record<string, number>;

test.each(IS_CAMPAIGN ? Object.entries(CAUGHT_WITHIN) : [])(
  'the mutant %s is caught within %i seeds',
  (name, max) => {
    const { rules = {}, sessionRules = {} } = MUTANTS.find((each) => each.name === name) ?? {};
    const world = raftWorldWith({ rules, sessionRules });
    let seed = 1;
    while (seed <= max && runScenario(world, world.draw(seed)).failure === undefined) seed += 1;
    expect(seed).toBeLessThanOrEqual(max);
  },
);
