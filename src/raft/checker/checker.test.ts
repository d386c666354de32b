/**
 * Tests the invariants that no historical bug violates, by feeding the checker impossible states.
 * The mutants in `testing/mutants.ts` exercise the others.
 */
import { describe, expect, test } from 'vitest';
import { RAFT_LIMITS } from '../options.ts';
import { RAFT_RULES } from '../rules.ts';
import { TestPeer } from '../testing/peer.ts';
import { configurationOf, entriesOf } from '../testing/solo.ts';
import { newChecker } from '../testing/violation.ts';
import { asClusterId, asIndex, asPeerId, asTerm } from '../types.ts';
import { Durable } from './durable.ts';

const COMMANDS = ['x', 'y'].map((command) => new TextEncoder().encode(command));

/** The leader of a single-node group whose first entry has the given `term`. */
function leaderAlone(name: string, checker = newChecker(1000), term = 1): TestPeer {
  const peer = new TestPeer({
    identity: { cluster: asClusterId('test'), id: asPeerId(name) },
    limits: RAFT_LIMITS,
    rules: RAFT_RULES,
    sessionRules: undefined,
    random: { uint32: () => 1 },
    checker,
    observe: () => undefined,
  });
  peer.disk.entries = entriesOf([term], 1, configurationOf(name));
  peer.disk.hardState = { term: asTerm(term), vote: undefined };
  peer.start(0);
  peer.step({ kind: 'campaign' }, 0);
  write(peer);
  return peer;
}

function write(peer: TestPeer): void {
  while (peer.writes.length > 0) peer.persist(peer.writes.length, 0);
}

/** Reports the state of `twin` to the checker as the peer's own. */
function replace({ id }: TestPeer, checker: ReturnType<typeof newChecker>, twin: TestPeer): void {
  const effects = twin.step({ kind: 'tick' }, 0);
  checker.stepped(id, twin.core, { kind: 'tick' }, effects, 0);
}

describe('the checker detects that', () => {
  test('two logs have different entries with the same index and term', () => {
    const checker = newChecker(1000);
    leaderAlone('a', checker);
    expect(() => leaderAlone('b', checker)).toThrow(/^log-matching/);
  });

  test('a later leader lacks a committed entry', () => {
    const checker = newChecker(1000);
    leaderAlone('a', checker);
    expect(() => leaderAlone('b', checker, 9)).toThrow(/^leader-completeness/);
  });

  test('a leader drops entries of its log', () => {
    const checker = newChecker(1000);
    const leader = leaderAlone('a', checker);
    leader.step({ kind: 'propose', proposal: 1, commands: COMMANDS }, 0);
    expect(() => replace(leader, checker, leaderAlone('a'))).toThrow(/^leader-append-only/);
  });

  test('a commit index decreases', () => {
    const checker = newChecker(1000);
    const [leader, twin] = [leaderAlone('a', checker), leaderAlone('a')];
    for (const peer of [leader, twin]) {
      peer.step({ kind: 'propose', proposal: 1, commands: COMMANDS }, 0);
    }
    write(leader);
    expect(() => replace(leader, checker, twin)).toThrow(/^commit-never-regresses/);
  });

  test('a disk has lost acknowledged entries', () => {
    const leader = leaderAlone('a');
    leader.crash(0, false);
    leader.disk.entries = leader.disk.entries.slice(0, 1);
    expect(() => leader.start(0)).toThrow(/^disk-keeps-promises/);
  });
});

test('acknowledged entries may be missing only after a snapshot or lost entry of another history', () => {
  const configuration = configurationOf('a');
  const hardState = { term: asTerm(2), vote: undefined };
  const durable = new Durable();
  durable.acknowledge({
    hardState,
    snapshot: undefined,
    entries: entriesOf([1, 1, 1], 1, configuration),
  });
  const missingAfter = (term: number) => {
    const snapshot = {
      index: asIndex(2),
      term: asTerm(term),
      configuration,
      sizeBytes: 0,
      checksum: 0,
    };
    return durable.missingIn({ hardState, snapshot, entries: [], lostThrough: undefined });
  };
  const missingAfterLoss = (term: number) => {
    const lostThrough = { index: asIndex(2), term: asTerm(term) };
    return durable.missingIn({ hardState, snapshot: undefined, entries: [], lostThrough });
  };
  expect([1, 2].map(missingAfter)).toEqual(['entry 3 of term 1', undefined]);
  expect([1, 2].map(missingAfterLoss)).toEqual(['entry 3 of term 1', undefined]);
});
