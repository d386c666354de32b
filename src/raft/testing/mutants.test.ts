/** Each Raft mutant is caught by a story in `../stories` (see `catches`), or by a script here. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { IS_CAMPAIGN } from '../../../test/harness/effort.ts';
import { RAFT_RULES } from '../rules.ts';
import { encodeCommand, SESSION_LIMITS, SESSION_RULES, SessionStateMachine } from '../sessions.ts';
import { asIndex, asTerm } from '../types.ts';
import { concat } from './disk.ts';
import { MUTANTS, type Mutant } from './mutants.ts';
import { ListMachine } from './peer.ts';
import { Solo } from './solo.ts';
import { findViolation, TURNS, worldOf } from './world.ts';

type Mistakes = Pick<Mutant, 'rules' | 'sessionRules'>;

/** A follower with three entries, after a leader has verified only the first. */
function afterAppend({ rules = {} }: Mistakes): Solo {
  const solo = new Solo({ log: [1, 1, 1], rules });
  const previous = { previousIndex: asIndex(1), previousTerm: asTerm(1) };
  solo.receive('b', { kind: 'append', ...previous, entries: [], commit: asIndex(3) }, 2);
  return solo;
}

const COMMAND = { kind: 'command', session: 1, serial: 1, answeredThrough: 0 } as const;
const command = encodeCommand({ ...COMMAND, bytes: Buffer.from('x') });

/** A state machine that has applied `command`. */
function afterCommand({ sessionRules }: Mistakes) {
  const list = new ListMachine();
  const rules = { ...SESSION_RULES, ...sessionRules };
  const machine = new SessionStateMachine(list, SESSION_LIMITS, rules);
  machine.apply(encodeCommand({ kind: 'open', nonce: 1 }), asIndex(1));
  machine.apply(command, asIndex(2));
  return { list, machine };
}

/** By mutant: a script, and its result without and with the mutant. */
const SCRIPTS: Record<string, readonly [(bugs: Mistakes) => unknown, unknown, unknown]> = {
  'acknowledges-whole-log': [(it) => afterAppend(it).sentOf('appendAccepted')[0].match, 1, 3],
  'commits-unverified-entries': [(it) => afterAppend(it).core.log.commit, 1, 3],
  'applies-retries': [
    (bugs) => {
      const { list, machine } = afterCommand(bugs);
      machine.apply(command, asIndex(3));
      return list.commands;
    },
    ['x'],
    ['x', 'x'],
  ],
  'snapshot-without-sessions': [
    (bugs) => {
      const copy = new SessionStateMachine(new ListMachine(), SESSION_LIMITS, SESSION_RULES);
      copy.restore([concat(afterCommand(bugs).machine.snapshot())]);
      return copy.apply(command, asIndex(3)).kind;
    },
    'answered',
    'sessionUnknown',
  ],
};

test.each(MUTANTS.filter(({ name }) => name in SCRIPTS))('$name is caught: $mistake', (mutant) => {
  const [script, real, mutated] = SCRIPTS[mutant.name];
  expect([script({}), script(mutant)]).toEqual([real, mutated]);
});

test('each mutant has one story or script, and changes rules that exist', () => {
  const stories = globSync(join(import.meta.dirname, '../stories/*.test.ts'));
  const inStories = stories.flatMap(
    (path) => readFileSync(path, 'utf8').match(/(?<=^ +catches )[\w-]+/gm) ?? [],
  );
  const names = MUTANTS.map(({ name }) => name);
  expect([...inStories, ...Object.keys(SCRIPTS)].toSorted()).toEqual(names.toSorted());
  for (const { rules = {} } of MUTANTS) {
    for (const rule of Object.keys(rules)) expect(RAFT_RULES).toHaveProperty(rule);
  }
});

/** The campaign checks that random runs find the mutants too. These are too rare for that. */
const RARE = ['acknowledges-whole-log', 'commits-unverified-entries', 'snapshot-keeps-suffix'];

test.each(IS_CAMPAIGN ? MUTANTS.filter(({ name }) => !RARE.includes(name)) : [])(
  'the mutant $name is caught within 150 seeds',
  ({ rules = {}, sessionRules = {} }) => {
    const isCaught = (seed: number): boolean =>
      findViolation({ ...worldOf(seed), rules, sessionRules }, TURNS) !== undefined;
    expect(Array.from({ length: 150 }, (_, at) => at + 1).some(isCaught)).toBe(true);
  },
);
