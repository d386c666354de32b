import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import type { Runtime } from '../base/runtime/index.ts';
import { PendingProposals, type SubmitOutcome } from './peer-requests.ts';
import { Proposer, type ProposeOutcome } from './proposer.ts';
import { encodeCommand, SESSION_RULES, SessionStateMachine } from './sessions.ts';
import { ListMachine } from './testing/peer.ts';
import { asIndex, asPeerId, asTerm } from './types.ts';

/** Far more callbacks than any one instant needs. */
const CALLBACKS_MAX = 10_000;

/** A manual clock that advances in steps of a millisecond. */
class Schedule {
  nowUs = 0;
  #queue: Array<{ readonly atUs: number; readonly callback: () => void }> = [];

  readonly runtime: Pick<Runtime, 'clock' | 'random' | 'timers'> = {
    clock: { monotonicUs: () => this.nowUs, wallUs: () => this.nowUs },
    random: { uint32: () => 7, bytes: (length) => new Uint8Array(length) },
    timers: {
      after: (delayMs, callback) => {
        const timer = { atUs: this.nowUs + delayMs * 1000, callback };
        this.#queue.push(timer);
        return { cancel: () => (this.#queue = this.#queue.filter((other) => other !== timer)) };
      },
      defer: (callback) => this.#queue.push({ atUs: this.nowUs, callback }),
    },
  };

  pass(ms: number): void {
    for (const untilUs = this.nowUs + ms * 1000; this.nowUs <= untilUs; this.nowUs += 1000) {
      for (let called = 0; ; called++) {
        if (called > CALLBACKS_MAX) throw new Error('busy without end at one moment');
        const due = this.#queue.find(({ atUs }) => atUs <= this.nowUs);
        if (due === undefined) break;
        this.#queue = this.#queue.filter((other) => other !== due);
        due.callback();
      }
    }
  }
}

/** The fate of one attempt: whether and when it is appended, and whether that is reported. */
const fate = fc.record({
  isAppended: fc.boolean(),
  isTwice: fc.boolean(),
  delayMs: fc.nat(60),
  isToldOf: fc.boolean(),
  /** Whether an attempt that is not appended gets a refusal, rather than no reply. */
  isRefused: fc.boolean(),
  reason: fc.constantFrom('noLeader' as const, 'notLeader' as const, 'overloaded' as const),
});

const SESSION_OPENED_TWICE = [
  { delayMs: 36, isToldOf: false },
  { delayMs: 0, isToldOf: true },
  { delayMs: 0, isToldOf: false },
].map((each) => ({
  ...each,
  isAppended: true,
  isTwice: false,
  isRefused: false,
  reason: 'noLeader' as const,
}));

/** Every entry is applied twice, so a duplicate open evicts the new session at once. */
const ALWAYS_TWICE = {
  isAppended: true,
  isTwice: true,
  delayMs: 0,
  isToldOf: true,
  isRefused: false,
  reason: 'noLeader' as const,
};

test("a proposal's reported outcome is correct, whatever happens to its attempts", () => {
  const fates = fc.array(fate, { minLength: 1, maxLength: 40 });
  const intruders = fc.subarray(Array.from({ length: 24 }, (_, at) => at));
  fc.assert(
    fc.property(
      fates,
      fc.integer({ min: 1, max: 3 }),
      intruders,
      (all, sessionsMax, intrusions) => {
        const schedule = new Schedule();
        const { timers } = schedule.runtime;
        const machine = new ListMachine();
        const limits = { sessionsMax, answersMax: 32 };
        const sessions = new SessionStateMachine(machine, limits, SESSION_RULES);
        let index = 0;
        let attempts = 0;
        const apply = (bytes: Uint8Array) => {
          index++;
          return sessions.apply(bytes, asIndex(index));
        };
        const settings = { pendingMax: 24, pauseMs: 5, attemptMs: 30 };
        const proposer = new Proposer(schedule.runtime, settings, (command, untilUs, tell) => {
          const { isAppended, isTwice, delayMs, isToldOf, isRefused, reason } =
            all[attempts++ % all.length];
          let isOver = false;
          const done = (outcome: SubmitOutcome): void => {
            if (!isOver) tell(outcome);
            isOver = true;
          };
          timers.after((untilUs - schedule.nowUs) / 1000, () => done({ kind: 'unknown' }));
          if (isAppended) {
            const bytes = encodeCommand(command);
            timers.after(delayMs, () => {
              const answer = apply(bytes);
              if (isTwice) apply(bytes);
              if (isToldOf) done({ kind: 'answered', answer });
            });
          } else if (isRefused) timers.defer(() => done({ kind: 'refused', reason }));
        });
        const outcomes = new Map<string, ProposeOutcome>();
        for (let number = 0; number < 24; number++) {
          const command = `command ${number}`;
          proposer.propose(new TextEncoder().encode(command), 100, (outcome) => {
            expect(outcomes.has(command)).toBe(false);
            outcomes.set(command, outcome);
          });
          // Other clients' sessions evict this one from the table.
          if (intrusions.includes(number))
            apply(encodeCommand({ kind: 'open', nonce: 1000 + number }));
          schedule.pass(11);
        }
        schedule.pass(2000);
        expect(outcomes.size).toBe(24);
        expect(new Set(machine.commands).size).toBe(machine.commands.length);
        for (const [command, { kind }] of outcomes) {
          if (kind === 'applied') expect(machine.commands).toContain(command);
          if (kind === 'refused') expect(machine.commands).not.toContain(command);
        }
      },
    ),
    {
      numRuns: 100 * EFFORT,
      // Regression: a session was opened twice, and the first one's pending proposals were lost.
      examples: [
        [SESSION_OPENED_TWICE, 1, []],
        [SESSION_OPENED_TWICE, 1, [0]],
        // Regression: a session evicted right after opening was reopened without a delay.
        [[ALWAYS_TWICE], 1, [2, 4, 6, 7, 10, 11, 12, 13, 14, 16, 17, 18, 19, 20, 21, 23]],
      ],
    },
  );
});

test('proposals above the pending limit are refused as overloaded', () => {
  const schedule = new Schedule();
  const settings = { pendingMax: 2, pauseMs: 5, attemptMs: 30 };
  const proposer = new Proposer(schedule.runtime, settings, () => undefined);
  const outcomes: ProposeOutcome[] = [];
  for (let number = 0; number < 3; number++) {
    proposer.propose(new Uint8Array(1), 100, (outcome) => outcomes.push(outcome));
  }
  schedule.pass(1);
  expect(outcomes).toEqual([{ kind: 'refused', reason: 'overloaded' }]);
});

class Waiting {
  readonly proposals = new PendingProposals();
  readonly outcomes = new Map<number, SubmitOutcome>();

  add(serial: number, proposal: number, leader: string): void {
    const command = {
      kind: 'command',
      session: 1,
      serial,
      answeredThrough: 0,
      bytes: new Uint8Array(0),
    } as const;
    this.proposals.add(command, proposal, asPeerId(leader), 1000 * serial, (outcome) => {
      this.outcomes.set(serial, outcome);
    });
  }

  answer(serial: number): void {
    const bytes = new Uint8Array(0);
    this.proposals.answered({ kind: 'answered', session: 1, serial, bytes });
  }
}

test('proposals overwritten by another leader are reported as refused', () => {
  const waiting = new Waiting();
  for (const serial of [1, 2, 3]) waiting.add(serial, 7, 'a');
  waiting.proposals.proposed({ proposal: 7, index: asIndex(5), term: asTerm(2) });
  waiting.proposals.applied(asIndex(4), false);
  waiting.answer(1);
  waiting.proposals.applied(asIndex(5), false);
  expect([...waiting.outcomes.keys()]).toEqual([1]);
  waiting.proposals.applied(asIndex(6), false);
  expect([...waiting.outcomes.keys()]).toEqual([1]);
  waiting.proposals.applied(asIndex(7), false);
  expect(waiting.outcomes.get(2)).toEqual({ kind: 'refused', reason: 'notLeader' });
  expect(waiting.outcomes.get(3)).toEqual({ kind: 'refused', reason: 'notLeader' });
  expect(waiting.proposals.size).toBe(0);
});

test('a proposal that a restored snapshot may contain has an unknown outcome', () => {
  const waiting = new Waiting();
  waiting.add(1, 7, 'a');
  waiting.proposals.proposed({ proposal: 7, index: asIndex(5), term: asTerm(2) });
  waiting.proposals.applied(asIndex(9), true);
  expect(waiting.outcomes.get(1)).toEqual({ kind: 'unknown' });
});

test('a forwarded proposal has an unknown outcome after a leader change or a timeout', () => {
  const waiting = new Waiting();
  waiting.add(1, 7, 'a');
  waiting.add(2, 8, 'b');
  waiting.add(3, 9, 'b');
  waiting.proposals.leaderChanged(asPeerId('b'));
  expect([...waiting.outcomes]).toEqual([[1, { kind: 'unknown' }]]);
  expect(waiting.proposals.wakeAtUs).toBe(2000);
  waiting.proposals.expire(2000);
  expect(waiting.outcomes.get(2)).toEqual({ kind: 'unknown' });
  expect(waiting.outcomes.has(3)).toBe(false);
  waiting.proposals.proposed({ proposal: 9, refused: 'overloaded' });
  expect(waiting.outcomes.get(3)).toEqual({ kind: 'refused', reason: 'overloaded' });
});
