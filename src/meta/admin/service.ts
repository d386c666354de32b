/**
 * Executes admin operations on the leader.
 *
 * - Reads and replies are linearizable.
 * - A write commits atomically with its audit event (see `audit.ts`). Concurrent writes are batched
 *   into one commit, each on top of the earlier ones; a call that fails is left out. After a
 *   conflict, the whole batch is run again on the new state.
 * - No commit changes a record twice, so a revision identifies one version of a record and can be
 *   used as a guard.
 * - Every call is answered by its deadline. If a write's outcome is unknown, the error has
 *   `details.maybeApplied`.
 */
import { CachectlError, type Revision } from '../../model/index.ts';
import { invariant, InvariantError } from '../../base/runtime/index.ts';
import type { RpcOutcome } from '../../rpc/index.ts';
import type { CommitOutcome, StoreRefusal } from '../store/index.ts';
import { generatedEvent } from './audit.ts';
import { billReads } from './bills.ts';
import { clusterReads } from './cluster.ts';
import { configReads, configWrites } from './configs.ts';
import { curveReads } from './curves.ts';
import { eventReads } from './events.ts';
import { workloadReads } from './workloads.ts';
import type { NewEvent } from '../change/index.ts';
import { guardrailReads, guardrailWrites } from './guardrails.ts';
import { readingOf, type Reading, type Writing } from './handlers.ts';
import type { AdminHost } from './host.ts';
import { historyReads } from './history.ts';
import { hotKeyReads } from './hot-keys.ts';
import { failoverWrites } from './failover.ts';
import { receiptReads } from './receipts.ts';
import { leaseWrites } from './lease-length.ts';
import { stopWrites } from './stop.ts';
import { moveReads, moveWrites } from './moves.ts';
import { nodeReads, nodeWrites } from './nodes.ts';
import { changePeers, isPeerChange, PEER_CHANGES } from './peers.ts';
import { objectiveReads, objectiveWrites } from './objectives.ts';
import { rebalanceReads, rebalanceWrites } from './rebalance.ts';
import { splitReads, splitWrites } from './splits.ts';
import { findOperation, type OperationName } from './schemas.ts';
import { slowLogReads } from './slow-log.ts';
import { type MadeSecret, SecretMaker } from './secrets.ts';
import { tenantReads, tenantWrites } from './tenants.ts';
import { tokenReads, tokenWrites } from './tokens.ts';
import { finalizeUpgrade } from './upgrade.ts';
import { usageReads } from './usage.ts';
import { userReads, userWrites } from './users.ts';

/** Calls per commit. */
const BATCH_MAX = 64;
/** Attempts at a commit that keeps conflicting. */
const ATTEMPTS_MAX = 16;
const CALLS_MAX = 4096;
export const ADMIN_TIMEOUT_MS = 5000;

type AnyRead = (context: Reading, input: unknown) => unknown;
type AnyWrite = (context: Writing, input: unknown) => (revision: Revision) => object;

const reads = {
  ...clusterReads,
  ...eventReads,
  ...receiptReads,
  ...tenantReads,
  ...guardrailReads,
  ...userReads,
  ...tokenReads,
  ...usageReads,
  ...historyReads,
  ...billReads,
  ...curveReads,
  ...workloadReads,
  ...nodeReads,
  ...moveReads,
  ...configReads,
  ...rebalanceReads,
  ...splitReads,
  ...objectiveReads,
  ...hotKeyReads,
  ...slowLogReads,
};
const writes = {
  ...tenantWrites,
  ...guardrailWrites,
  ...userWrites,
  ...tokenWrites,
  ...nodeWrites,
  ...moveWrites,
  ...leaseWrites,
  ...failoverWrites,
  ...splitWrites,
  ...stopWrites,
  ...configWrites,
  ...rebalanceWrites,
  ...objectiveWrites,
};
/** The type ensures that every operation has a handler. */
const handlers: Readonly<Record<OperationName, unknown>> = {
  ...reads,
  ...writes,
  ...PEER_CHANGES,
  'upgrade.finalize': finalizeUpgrade,
};

export interface Caller {
  /** For the audit log, if the call names no actor. */
  readonly name: string;
}

interface PendingWrite {
  readonly run: AnyWrite;
  readonly input: unknown;
  readonly who: string;
  /** Written if `run` changes anything and writes no event itself. */
  readonly event: NewEvent;
  /** The same on each retry; undefined while it is being generated, or if none is needed. */
  secret: MadeSecret | undefined;
  /** False while its secret is being generated. */
  isReady: boolean;
  readonly answer: (outcome: RpcOutcome) => void;
}

/** A write in a batch, and its outcome once the commit has succeeded. */
interface Prepared {
  readonly write: PendingWrite;
  readonly outcomeAt: (revision: Revision) => RpcOutcome;
}

export class AdminService {
  readonly #host: AdminHost;
  #waiting: PendingWrite[] = [];
  #isCommitting = false;
  #callsInFlight = 0;
  readonly #secrets: SecretMaker;

  constructor(host: AdminHost) {
    this.#host = host;
    this.#secrets = new SecretMaker(host.runtime);
  }

  /**
   * @param body validated here against the operation's schema
   * @param done called once, asynchronously
   */
  call(caller: Caller, name: string, body: unknown, done: (outcome: RpcOutcome) => void): void {
    const answer = this.#answerOnce(name, done);
    const row = findOperation(name);
    if (row === undefined) {
      answer(failed('ERR_CACHECTL_NOT_FOUND', `no operation '${name}'`));
      return;
    }
    if (this.#callsInFlight > CALLS_MAX) {
      answer(failed('ERR_CACHECTL_OVERLOADED', `${CALLS_MAX} admin calls are in progress`));
      return;
    }
    const parsed = row.input.safeParse(body ?? {});
    if (!parsed.success) {
      answer({ ok: false, error: badInput(name, parsed.error.issues) });
      return;
    }
    const { actor = caller.name, ...input } = { actor: undefined, ...parsed.data };
    const call = {
      input,
      who: actor,
      event: generatedEvent(row, input),
      secret: undefined,
      isReady: true,
      answer,
    };
    if (isPeerChange(row.name)) {
      const record = (event: NewEvent, recorded: PendingWrite['answer']): void =>
        this.#take({ ...call, run: writeOnly(event), answer: recorded }, false);
      changePeers(this.#host, row.name, input, record, answer);
    } else if (row.name === 'upgrade.finalize') {
      this.#host.askFeatureVersions((versions) => {
        const run = (context: Writing) => finalizeUpgrade(context, versions);
        this.#take({ ...call, run }, false);
      });
    } else if (Object.hasOwn(reads, row.name)) {
      // Each handler is called with what the schema of its own operation has let through.
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
      this.#read(handlers[row.name] as AnyRead, input, answer);
    } else {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
      const write = handlers[row.name] as AnyWrite;
      this.#take({ ...call, run: write }, row.needsSecret);
    }
  }

  #take(write: PendingWrite, needsSecret: boolean): void {
    this.#waiting.push(write);
    if (needsSecret) {
      write.isReady = false;
      this.#secrets.make((secret) => {
        write.secret = secret;
        write.isReady = true;
        this.#commitNext();
      });
    }
    this.#commitNext();
  }

  /** Wraps `done` so that it is called exactly once, asynchronously, and by the deadline. */
  #answerOnce(name: string, done: (outcome: RpcOutcome) => void): (outcome: RpcOutcome) => void {
    const { timers } = this.#host.runtime;
    let isAnswered = false;
    const finish = (outcome: RpcOutcome) => {
      if (isAnswered) return;
      isAnswered = true;
      this.#callsInFlight--;
      timer.cancel();
      timers.defer(() => done(outcome));
    };
    const timer = timers.after(ADMIN_TIMEOUT_MS, () => {
      finish({ ok: false, error: this.#noQuorum(`'${name}' timed out`, true) });
    });
    this.#callsInFlight++;
    return finish;
  }

  #read(run: AnyRead, input: unknown, answer: (outcome: RpcOutcome) => void): void {
    this.#barrier((refusal) => {
      if (refusal !== undefined) {
        answer({ ok: false, error: this.#refused(refusal) });
        return;
      }
      answer(this.#attempt(() => run(readingOf(this.#host), input)));
    });
  }

  /** Calls `then` once the local view includes all earlier commits. */
  #barrier(then: (refusal: StoreRefusal | undefined) => void): void {
    this.#host.store.read({ key: BARRIER_KEY }, (outcome) => {
      then(outcome.kind === 'refused' ? outcome.reason : undefined);
    });
  }

  #commitNext(): void {
    if (this.#isCommitting) return;
    // Keep arrival order: stop at the first write that is not ready.
    const unready = this.#waiting.findIndex(({ isReady }) => !isReady);
    const count = Math.min(unready < 0 ? this.#waiting.length : unready, BATCH_MAX);
    if (count === 0) return;
    this.#isCommitting = true;
    const batch = this.#waiting.splice(0, count);
    this.#commit(batch, 1, () => {
      this.#isCommitting = false;
      this.#commitNext();
    });
  }

  #commit(batch: readonly PendingWrite[], attempt: number, done: () => void): void {
    this.#barrier((refusal) => {
      if (refusal !== undefined) {
        answerAll(batch, this.#refused(refusal));
        done();
        return;
      }
      const reading = readingOf(this.#host);
      const prepared = this.#prepareAll(reading, batch);
      const settle = (revision: Revision) => {
        for (const { write, outcomeAt } of prepared) write.answer(outcomeAt(revision));
        done();
      };
      if (reading.draft.isEmpty) {
        settle(reading.revision);
        return;
      }
      const taken = prepared.map(({ write }) => write);
      const transaction = reading.draft.transaction();
      this.#host.store.commit(transaction, ADMIN_TIMEOUT_MS, (outcome) => {
        if (outcome.kind === 'committed') {
          settle(outcome.revision);
        } else if (outcome.kind === 'conflict' && attempt < ATTEMPTS_MAX) {
          this.#commit(taken, attempt + 1, done);
        } else {
          answerAll(taken, this.#commitError(outcome));
          done();
        }
      });
    });
  }

  /**
   * A write that collides with an earlier one waits for the next commit, with all that follow it.
   */
  #prepareAll(reading: Reading, batch: readonly PendingWrite[]): Prepared[] {
    const prepared: Prepared[] = [];
    for (const [index, write] of batch.entries()) {
      const one = this.#prepare(reading, write);
      if (one === undefined) {
        this.#waiting.unshift(...batch.slice(index));
        break;
      }
      prepared.push(one);
    }
    return prepared;
  }

  /**
   * Runs a write on top of the earlier ones. A failed write is left out of the commit but answered
   * only after it, because the earlier writes may be why it failed.
   *
   * @returns undefined if it changes a record that an earlier write has changed
   */
  #prepare(reading: Reading, write: PendingWrite): Prepared | undefined {
    const { who } = write;
    const draft = reading.draft.fork(who);
    const warnings: string[] = [];
    const secret = () => {
      invariant(write.secret !== undefined, 'the secret has not been generated');
      return write.secret;
    };
    try {
      const answer = write.run({ ...reading, draft, who, warnings, secret }, write.input);
      if (!draft.isEmpty && draft.events.length === 0) draft.event(write.event);
      if (reading.draft.collidesWith(draft)) return undefined;
      reading.draft.merge(draft);
      const bodyAt = (revision: Revision) => ({ ...answer(revision), revision, warnings });
      return { write, outcomeAt: (revision) => ({ ok: true, body: bodyAt(revision) }) };
    } catch (thrown) {
      const error = this.#errorOf(thrown);
      return { write, outcomeAt: () => ({ ok: false, error }) };
    }
  }

  #attempt(run: () => unknown): RpcOutcome {
    try {
      return { ok: true, body: run() };
    } catch (thrown) {
      return { ok: false, error: this.#errorOf(thrown) };
    }
  }

  #errorOf(thrown: unknown): CachectlError {
    if (thrown instanceof CachectlError) return thrown;
    if (!(thrown instanceof InvariantError)) throw thrown;
    this.#host.runtime.log.write('error', 'an admin call failed', { reason: thrown.message });
    return new CachectlError('ERR_CACHECTL_FAILED', thrown.message);
  }

  #commitError(outcome: Exclude<CommitOutcome, { kind: 'committed' }>): CachectlError {
    switch (outcome.kind) {
      case 'conflict': {
        const message = `the same records were modified concurrently ${ATTEMPTS_MAX} times`;
        const details = { attempts: ATTEMPTS_MAX };
        return new CachectlError('ERR_CACHECTL_CONFLICT', message, { hint: 'Try again.', details });
      }
      case 'refused':
        return this.#refused(outcome.reason);
      case 'unknown':
        return this.#noQuorum('the write was not confirmed in time', true);
    }
  }

  #refused(reason: StoreRefusal): CachectlError {
    switch (reason) {
      case 'unavailable':
        return this.#noQuorum('nothing was changed', false);
      case 'overloaded':
        return new CachectlError(
          'ERR_CACHECTL_OVERLOADED',
          'the store has too many pending operations',
        );
      case 'tooLarge':
        return new CachectlError('ERR_CACHECTL_VALUE', 'the change is too large for one commit');
      case 'stopped':
        return new CachectlError('ERR_CACHECTL_CLOSED', 'this meta peer is stopping');
    }
  }

  #noQuorum(what: string, maybeApplied: boolean): CachectlError {
    const peers = this.#host.peers();
    const answered = peers.filter(({ isReachable }) => isReachable).map(({ name }) => name);
    const silent = peers.filter(({ isReachable }) => !isReachable).map(({ name }) => name);
    const message =
      silent.length === 0 && maybeApplied
        ? `${what}, although all meta peers answered: it may still be applied`
        : `no majority of the meta peers answered, and ${what}: ${namesOr(answered)} answered, ${namesOr(silent)} did not`;
    return new CachectlError('ERR_CACHECTL_NO_QUORUM', message, {
      details: { answered, silent, maybeApplied },
    });
  }
}

/** Any key works: the read only has to be linearizable. */
const BARRIER_KEY = 'cluster/settings';

function writeOnly(event: NewEvent): AnyWrite {
  return ({ draft }) => {
    draft.event(event);
    return () => ({});
  };
}

function answerAll(batch: readonly PendingWrite[], error: CachectlError): void {
  for (const { answer } of batch) answer({ ok: false, error });
}

function failed(
  code: 'ERR_CACHECTL_NOT_FOUND' | 'ERR_CACHECTL_OVERLOADED',
  message: string,
): RpcOutcome {
  return { ok: false, error: new CachectlError(code, message) };
}

function namesOr(names: readonly string[]): string {
  return names.length === 0 ? 'none' : names.join(', ');
}

interface Issue {
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

function badInput(name: string, issues: readonly Issue[]): CachectlError {
  const descriptions = issues.map(({ path, message }) =>
    path.length === 0 ? message : `${path.map(String).join('.')}: ${message}`,
  );
  const hint = 'GET /openapi.json describes what each operation takes.';
  return new CachectlError('ERR_CACHECTL_VALUE', `${name}: ${descriptions.join('; ')}`, { hint });
}
