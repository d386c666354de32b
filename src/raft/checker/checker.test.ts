/**
 * The promises that no historical mistake breaks: here a judge is told what cannot be. The others are
 * tried by the mistakes of `testing/mutants.ts`.
 */
import { describe, expect, test } from 'vitest';
import { RAFT_LIMITS } from '../options.ts';
import { RAFT_RULES } from '../rules.ts';
import { TestPeer } from '../testing/peer.ts';
import { configurationOf, entriesOf } from '../testing/solo.ts';
import { newChecker } from '../testing/violation.ts';
import { asClusterId, asPeerId, asTerm } from '../types.ts';

const COMMANDS = ['x', 'y'].map((command) => new TextEncoder().encode(command));

/** The leader of a group of its own, whose first entry is of `term`. */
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

/** Tells of a peer that it is now as its `twin`. */
function replace({ id }: TestPeer, checker: ReturnType<typeof newChecker>, twin: TestPeer): void {
  const effects = twin.step({ kind: 'tick' }, 0);
  checker.stepped(id, twin.core, { kind: 'tick' }, effects, 0);
}

describe('a judge notices that', () => {
  test('two logs have different entries of one index and term', () => {
    const checker = newChecker(1000);
    leaderAlone('a', checker);
    expect(() => leaderAlone('b', checker)).toThrow(/^log-matching/);
  });

  test('a later leader lacks what was committed', () => {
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

  test('a commit index falls', () => {
    const checker = newChecker(1000);
    const [leader, twin] = [leaderAlone('a', checker), leaderAlone('a')];
    for (const peer of [leader, twin]) {
      peer.step({ kind: 'propose', proposal: 1, commands: COMMANDS }, 0);
    }
    write(leader);
    expect(() => replace(leader, checker, twin)).toThrow(/^commit-never-regresses/);
  });

  test('a disk has lost what it had acknowledged', () => {
    const leader = leaderAlone('a');
    leader.crash(0, false);
    leader.disk.entries = leader.disk.entries.slice(0, 1);
    expect(() => leader.start(0)).toThrow(/^disk-keeps-promises/);
  });
});
