/**
 * Leader election: one compare-and-swap writes this peer's name into the leader record. Any peer
 * may do so at any time, so a dead leader delays no one.
 *
 * The record's version is the new leader's fencing token. Each takeover creates a new one, even if
 * the same peer leads again.
 */
import { asTerm, type PeerId, type Term } from '../../raft/index.ts';
import { waitFor, type Coroutine } from '../../base/runtime/coroutine.ts';
import { SystemError, type Address } from '../../base/runtime/index.ts';
import type { ExternalStore, StoredValue, WriteOutcome } from './external-store.ts';
import { read } from './log-follower.ts';
import type { Leadership } from './log-writer.ts';
import { decodeLeader, encodeLeader, KEYS, type LeaderRecord } from './records.ts';

export type Takeover =
  | { readonly kind: 'leads'; readonly leadership: Leadership }
  /** Another peer won the race. */
  | { readonly kind: 'late' }
  | { readonly kind: 'refused'; readonly message: string }
  | { readonly kind: 'lostHistory' };

interface Candidate {
  readonly peer: PeerId;
  readonly address: Address;
  readonly attempt: string;
  /** The newest term that it knows. */
  readonly term: Term;
}

/**
 * Throws a `SystemError` if the store does not answer.
 *
 * @param before the leader record on which the decision to take over was based
 */
export function* takeOver(
  store: ExternalStore,
  before: StoredValue | undefined,
  candidate: Candidate,
): Coroutine<Takeover> {
  const { peer, address, attempt } = candidate;
  const last = recordOf(before)?.term ?? 0;
  if (last < candidate.term) return { kind: 'lostHistory' };
  const term = asTerm(last + 1);
  let outcome: WriteOutcome | undefined;
  try {
    outcome = yield* waitFor<WriteOutcome>((done) =>
      store.write(
        {
          key: KEYS.leader,
          bytes: encodeLeader({ term, peer, address, attempt }),
          expected: before === undefined ? 'absent' : { version: before.version },
          demands: [],
        },
        done,
      ),
    );
  } catch (error) {
    if (!(error instanceof SystemError)) throw error;
  }
  if (outcome?.kind === 'refused') return outcome;
  if (outcome?.kind === 'written') return leads({ term, attempt, version: outcome.version });
  // The response was lost, or the conflict is with a resend of this write. Check the record.
  const now = yield* read(store, KEYS.leader);
  const isOwn = now !== undefined && recordOf(now)?.attempt === attempt;
  return isOwn ? leads({ term, attempt, version: now.version }) : { kind: 'late' };
}

/**
 * Deposes the leader by giving its record a new version. Losing the race has the same effect.
 * Throws a `SystemError` if the outcome is uncertain.
 */
export function* replaceLeader(
  store: ExternalStore,
  by: Omit<LeaderRecord, 'term'>,
): Coroutine<void> {
  const before = yield* read(store, KEYS.leader);
  const term = asTerm((recordOf(before)?.term ?? 0) + 1);
  const outcome = yield* waitFor<WriteOutcome>((done) =>
    store.write(
      {
        key: KEYS.leader,
        bytes: encodeLeader({ term, ...by }),
        expected: before === undefined ? 'absent' : { version: before.version },
        demands: [],
      },
      done,
    ),
  );
  if (outcome.kind === 'refused') throw new SystemError('EROFS', outcome.message);
}

/** The leadership that a leader record stands for, if one of these attempts has written it. */
export function ownLeadership(
  value: StoredValue | undefined,
  attempts: readonly string[],
): Leadership | undefined {
  const record = recordOf(value);
  if (value === undefined || record === undefined) return undefined;
  const { term, attempt } = record;
  return attempts.includes(attempt) ? { term, attempt, version: value.version } : undefined;
}

export function recordOf(value: StoredValue | undefined): LeaderRecord | undefined {
  return value && decodeLeader(value.bytes);
}

const leads = (leadership: Leadership): Takeover => ({ kind: 'leads', leadership });
