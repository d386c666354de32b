/**
 * Seeds an external store with an initial state, from a backup or a migration.
 *
 * `identity` marks the state as incomplete until all of it is written, and no peer leads before
 * then. Every write is conditional on that version of `identity`, so several peers may seed the
 * same origin concurrently, and a late one changes nothing.
 */
import { crc32 } from 'node:zlib';
import { EMPTY_CONFIGURATION } from '../../base/wal/configuration.ts';
import { asIndex, asTerm, type StateMachine } from '../../raft/index.ts';
import { SESSION_LIMITS, SESSION_RULES, SessionStateMachine } from '../../raft/sessions.ts';
import { runCoroutine, waitFor, type Coroutine } from '../../base/runtime/coroutine.ts';
import { SystemError } from '../../base/runtime/index.ts';
import type { ExternalStore, ExternalWrite, Version, WriteOutcome } from './external-store.ts';
import { read, refuseUnfit } from './log-follower.ts';
import { decodeIdentity, encodeBase, encodeIdentity, KEYS } from './records.ts';
import { inPieces } from './snapshot-writer.ts';

/** The record number that the seed snapshot covers. */
const SEED_RECORD = 1;

export interface StoreSeed {
  readonly store: ExternalStore;
  /** The group's name, as in `MetaPeerOptions`. */
  readonly cluster: string;
  /** Identifies the state, so that a peer with the same one can finish an interrupted seeding. */
  readonly origin: string;
  /** Holds the state. */
  readonly stateMachine: StateMachine;
  /** Wall-clock time. */
  readonly nowMs: number;
  /** A dry run: writes everything, but does not mark the state as complete. */
  readonly isDryRun?: boolean;
}

export function seedStore(seed: StoreSeed, done: (error: Error | undefined) => void): void {
  runCoroutine(seedSteps(seed), (outcome) => {
    if ('value' in outcome) done(undefined);
    else if (outcome.thrown instanceof Error) done(outcome.thrown);
    else throw outcome.thrown;
  });
}

function* seedSteps(seed: StoreSeed): Coroutine<void> {
  yield* refuseUnfit(seed.store);
  const { cluster, origin, stateMachine, nowMs: foundedAtMs, isDryRun = false } = seed;
  const version = yield* claim(seed);
  if (version === undefined) return;
  const demands = [{ key: KEYS.identity, version }];
  const machine = new SessionStateMachine(stateMachine, SESSION_LIMITS, SESSION_RULES);
  const changes: ExternalWrite[] = [];
  let [sizeBytes, checksum] = [0, 0];
  for (const bytes of inPieces(machine.snapshot())) {
    changes.push({ key: KEYS.piece(SEED_RECORD, changes.length), bytes, expected: 'any', demands });
    sizeBytes += bytes.length;
    checksum = crc32(bytes, checksum);
  }
  const base = encodeBase({
    record: SEED_RECORD,
    index: asIndex(1),
    term: asTerm(1),
    configuration: EMPTY_CONFIGURATION,
    recordChecksum: 0,
    sizeBytes,
    checksum,
    oldest: SEED_RECORD,
  });
  changes.push({ key: KEYS.base, bytes: base, expected: 'any', demands });
  if (!isDryRun) {
    const bytes = encodeIdentity({ cluster, origin, isWhole: true, foundedAtMs });
    changes.push({ key: KEYS.identity, bytes, expected: { version }, demands: [] });
  }
  for (const change of changes) {
    const outcome = yield* write(seed.store, change);
    if (outcome.kind === 'written') continue;
    if ((yield* claim(seed)) === undefined) return;
    throw new Error(`another client is writing to ${seed.store.place}`);
  }
}

/**
 * @returns the version of `identity` that writes must be conditional on; undefined if another peer
 * has completed the seeding
 */
function* claim({
  store,
  cluster,
  origin,
  nowMs: foundedAtMs,
}: StoreSeed): Coroutine<Version | undefined> {
  for (;;) {
    const found = yield* read(store, KEYS.identity);
    const owner = found && decodeIdentity(found.bytes);
    const isOwn = owner?.origin === origin && owner.cluster === cluster;
    if (found !== undefined && isOwn) return owner.isWhole ? undefined : found.version;
    if (owner?.isWhole === true) {
      const message = `${store.place} already holds the metadata of a cluster: use another prefix`;
      throw new Error(message);
    }
    const outcome = yield* write(store, {
      key: KEYS.identity,
      bytes: encodeIdentity({ cluster, origin, isWhole: false, foundedAtMs }),
      expected: found === undefined ? 'absent' : { version: found.version },
      demands: [],
    });
    if (outcome.kind === 'written') return outcome.version;
  }
}

type Written = Exclude<WriteOutcome, { readonly kind: 'refused' }>;

function* write(store: ExternalStore, change: ExternalWrite): Coroutine<Written> {
  const outcome = yield* waitFor<WriteOutcome>((done) => store.write(change, done));
  if (outcome.kind !== 'refused') return outcome;
  const message = `cannot write to ${store.place}: ${outcome.message}`;
  throw new SystemError(outcome.reason === 'forbidden' ? 'EACCES' : 'ENOSPC', message);
}
