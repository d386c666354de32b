/**
 * Schedules commands that take too long for one event loop turn. They run in steps, and other
 * clients are served in between.
 *
 * The command's own client is blocked until the reply. A turn usually runs one step in total. A few
 * commands run round-robin and the rest queue, which limits their memory. A long reply is sent in
 * parts as the client reads it; a command that waits for its client leaves the rotation.
 *
 * While several tenants overload the node, a step takes its turn among its tenant's requests, and is
 * charged like them. If one tenant's own pipelines make the turns long, each turn runs several steps,
 * so that these commands do not starve.
 */
import { writeError } from '../../base/resp/index.ts';
import { invariant, type OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import type { Call } from './call.ts';
import type { NodeParts } from '../node-parts.ts';
import type { Command } from './command.ts';
import { failureOf } from './failure.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import { SavedRequest } from './saved-request.ts';
import { StoresInSteps } from './store-in-steps.ts';
import { WorkingMemory } from './working-memory.ts';
import type { Session } from '../connection/session.ts';
import type { Turn } from '../connection/turn.ts';
import type { SlowRequest } from '../observability/slow-log.ts';
import { describeRequest } from '../observability/slow-request.ts';
import type { TenantState } from '../tenants/tenant-state.ts';

export interface LongCommand {
  /** Does up to about half a millisecond of work; returns whether the command is done. */
  step(): boolean;
  /** The error reply, if any, after the last step. */
  failure?: string | undefined;
  /** Whether it refers to records between steps, so that nothing else may run there. */
  readonly holdsRecords?: boolean;
  /** Whether it always has a time limit: see `WorkInSteps.isAtOnce`. */
  readonly isAtOnce?: boolean;
  /** Called before other clients run, while it is part of a transaction or script. */
  pause?(): void;
  /** Frees its resources if the command is abandoned. */
  end?(): void;
  /** Whether its last step did nothing, because it waits for working memory. */
  readonly isWaiting?: boolean;
  /** Writes the reply, or its beginning, once, after the last step. */
  reply(out: OutputBuffer): void;
  /** Writes the next part of a long reply; returns whether it was the last. */
  replyMore?(out: OutputBuffer): boolean;
}

/** What long commands need of the node. */
export interface LongCommandsHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'log'>;
  readonly turn: Pick<Turn, 'isOverloaded' | 'isShared' | 'cpu' | 'schedule'>;
  readonly atomic: AtomicExecution;
  readonly suspensions: { readonly isUsed: boolean; locks(session: Session): boolean };
  readonly pubSub: { cancelChange(session: Session): void };
  beginBatch(): void;
  countError(text: string): void;
  /** Accounts for the time that a command has taken. */
  took(command: Command, durationUs: number, request: () => SlowRequest): void;
}

interface Running {
  readonly session: Session;
  readonly command: Command;
  readonly request: SlowRequest;
  readonly work: LongCommand;
  readonly isMuted: boolean;
  /** All work is done, and the reply has begun. */
  isReplying: boolean;
  /** The error reply, if any. */
  failure: string | undefined;
  /** The total time of its steps. */
  tookUs: number;
  /** The number of its last step, among those of all commands. */
  lastStep: number;
}

const CONCURRENT_MAX = 4;
/** After a long turn: one step for each millisecond of it, up to this many. */
const STEPS_A_TURN_MAX = 10;
/** The pause while all commands wait for working memory. */
const RETRY_MS = 1;
const US_PER_MS = 1000;

export class LongCommands {
  /** Builds and stores large result collections. */
  readonly stores: StoresInSteps;
  readonly memory: WorkingMemory;
  readonly #node: LongCommandsHost;
  /** In order of arrival. */
  #running: Running[] = [];
  /** Finished commands whose client is not reading the reply. */
  readonly #waiting = new Map<Session, Running>();
  /** Commands whose namespace is locked. */
  readonly #paused: Running[] = [];
  #steps = 0;
  /** Whether the next step is scheduled. */
  #isScheduled = false;
  #scheduledAtUs = 0;
  /** Tenants whose next step waits in the fair queue. */
  readonly #queued = new Set<TenantState>();

  constructor(node: LongCommandsHost & NodeParts) {
    this.stores = new StoresInSteps(node);
    this.memory = new WorkingMemory(node);
    this.#node = node;
  }

  /**
   * Runs `work` as the call's command: inline if it takes one step, or in a transaction or script.
   * That may be suspended: a caller with more to do must check `atomic.rest.isSuspended`.
   */
  start(call: Call, work: LongCommand): void {
    const { clock } = this.#node.runtime;
    const startUs = clock.monotonicUs();
    if (work.step()) {
      this.#reply(call, work);
      return;
    }
    if (this.#node.atomic.isRunning) {
      this.#runAtomically(call, work);
      return;
    }
    const { session, command } = call;
    invariant(command !== undefined, 'a long command has no command');
    const isMuted = session.replyMode === 'off' || session.replyMode === 'skip-this';
    session.block({ reason: 'steps' });
    // Pushes about later changes must follow the reply, which has the earlier values.
    session.beginReply();
    this.#add({
      session,
      command,
      request: describeRequest(call),
      work,
      isMuted,
      isReplying: false,
      lastStep: ++this.#steps,
      failure: undefined,
      tookUs: clock.monotonicUs() - startUs,
    });
  }

  #runAtomically(call: Call, work: LongCommand): void {
    const { atomic } = this.#node;
    do {
      const exceeded = atomic.budget.exceeded(call.command?.isWrite);
      // The timeouts of scripts do not apply to a command that has no limit with fewer arguments.
      const limit = atomic.isOneCommand && work.isAtOnce !== true ? undefined : exceeded;
      const failure = atomic.abortedWith ?? (limit && `ERR the command was stopped after ${limit}`);
      if (failure !== undefined) {
        work.end?.();
        atomic.stopped(call, 'time');
        atomic.exceeded = work.failure = failure;
        break;
      }
      if (work.holdsRecords !== true && atomic.isPauseDue(call)) {
        this.#suspend(call, work);
        return;
      }
    } while (!work.step());
    this.#reply(call, work);
  }

  #reply(call: Call, work: LongCommand): void {
    if (work.failure !== undefined) {
      call.fail(work.failure);
      return;
    }
    const replyStart = call.out.length;
    work.reply(call.out);
    if (work.replyMore !== undefined) this.#replyInParts(call, work, replyStart);
  }

  /** A transaction or script may be suspended between the parts. */
  #replyInParts(call: Call, work: LongCommand, replyStart: number): void {
    const { atomic } = this.#node;
    while (work.replyMore?.(call.out) === false) {
      if (!atomic.isRunning || work.holdsRecords === true) continue;
      atomic.budget.readClock();
      if (!atomic.isPauseDue(call)) continue;
      this.#continueLater(call, work, replyStart, () => this.#replyInParts(call, work, replyStart));
      return;
    }
  }

  #suspend(call: Call, work: LongCommand): void {
    work.pause?.();
    this.#continueLater(call, work, call.out.length, () => this.#runAtomically(call, work));
  }

  #continueLater(call: Call, work: LongCommand, replyStart: number, rest: () => void): void {
    const request = new SavedRequest();
    request.save(call);
    this.#node.atomic.rest.add(() => {
      request.restore(call);
      try {
        rest();
      } catch (error) {
        call.out.length = replyStart;
        call.fail((work.failure = failureOf(error, call.command, this.#node.runtime.log)));
      }
    });
  }

  /** Call when a namespace is no longer locked. */
  unlocked(): void {
    for (const running of this.#paused.splice(0)) this.#add(running);
  }

  /** Call when the client's output has drained. */
  drained(session: Session): void {
    const waiting = this.#waiting.get(session);
    if (waiting === undefined || session.isClogged) return;
    this.#waiting.delete(session);
    this.#add(waiting);
  }

  /** Call when the client's blocked request has been executed. */
  settled(session: Session): void {
    this.#node.pubSub.cancelChange(session);
    this.stores.forget(session);
  }

  /** Call when the client has disconnected. */
  forget(session: Session): void {
    this.#waiting.get(session)?.work.end?.();
    this.#waiting.delete(session);
    this.stores.forget(session);
    for (const running of [...this.#running, ...this.#paused]) {
      if (running.session === session) running.work.end?.();
    }
  }

  #add(running: Running): void {
    this.#running.push(running);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#running.length === 0) return;
    const { runtime, turn } = this.#node;
    const areWaiting = this.#running.every(({ work }) => work.isWaiting);
    if (!areWaiting && turn.isOverloaded && turn.isShared && this.#queueTenants()) return;
    this.#isScheduled = true;
    this.#scheduledAtUs = runtime.clock.monotonicUs();
    if (areWaiting) runtime.timers.after(RETRY_MS, this.#runTurn);
    else runtime.timers.defer(this.#runTurn);
  }

  /** Queues a step for each tenant in the rotation. False if a command has no tenant. */
  #queueTenants(): boolean {
    for (const { session } of this.#running.slice(0, CONCURRENT_MAX)) {
      const { namespace } = session;
      if (namespace === undefined) return false;
      const { tenant } = namespace;
      if (this.#queued.has(tenant)) continue;
      this.#queued.add(tenant);
      this.#node.turn.schedule(namespace, () => {
        try {
          this.#runNext(tenant);
        } finally {
          this.#queued.delete(tenant);
        }
        this.#schedule();
      });
    }
    return true;
  }

  readonly #runTurn = (): void => {
    const { runtime, turn } = this.#node;
    const waitedMs = (runtime.clock.monotonicUs() - this.#scheduledAtUs) / US_PER_MS;
    let steps = turn.isOverloaded && !turn.isShared ? Math.min(STEPS_A_TURN_MAX, waitedMs) : 1;
    try {
      do this.#runNext();
      while (--steps >= 1);
    } finally {
      this.#isScheduled = false;
    }
    this.#schedule();
  };

  /** @param tenant if given, only one of its commands may run */
  #runNext(tenant?: TenantState): void {
    this.#running = this.#running.filter(({ session }) => !session.closed);
    const { suspensions } = this.#node;
    if (suspensions.isUsed) {
      this.#paused.push(...this.#running.filter(({ session }) => suspensions.locks(session)));
      this.#running = this.#running.filter(({ session }) => !suspensions.locks(session));
    }
    const running = this.#nextOf(tenant);
    if (running === undefined) return;
    this.#node.beginBatch();
    const { clock } = this.#node.runtime;
    const startUs = clock.monotonicUs();
    const { cpu } = this.#node.turn;
    const outer = cpu.enter(running.session.namespace?.tenant);
    cpu.admitted();
    const isDone = running.isReplying ? this.#replyMore(running) : this.#step(running);
    cpu.enter(outer);
    running.tookUs += clock.monotonicUs() - startUs;
    const { session } = running;
    // It only waits once it is replying: earlier it would hold its working memory for long.
    const mustWait = !isDone && running.isReplying && session.isClogged;
    const at = this.#running.indexOf(running);
    if (isDone || mustWait) this.#running.splice(at, 1);
    // It must not keep the commands that hold the memory out of the rotation.
    else if (running.work.isWaiting) this.#running.push(...this.#running.splice(at, 1));
    if (isDone) {
      this.#node.took(running.command, running.tookUs, () => running.request);
      session.endReply();
      this.#end(running);
    } else if (mustWait && !session.closed) {
      this.#waiting.set(session, running);
    }
  }

  /** The command in the rotation whose last step is the oldest. */
  #nextOf(tenant: TenantState | undefined): Running | undefined {
    let next: Running | undefined;
    for (const running of this.#running.slice(0, CONCURRENT_MAX)) {
      if (tenant !== undefined && running.session.namespace?.tenant !== tenant) continue;
      if (next === undefined || running.lastStep < next.lastStep) next = running;
    }
    if (next !== undefined) next.lastStep = ++this.#steps;
    return next;
  }

  /** Unblocks the client. A request that was kept runs again, now that its result is ready. */
  #end({ session, failure }: Running): void {
    if (!session.isBlocked || failure === undefined) {
      session.resume('steps');
    } else {
      this.stores.forget(session);
      session.answer('steps', (out) => writeError(out, failure));
    }
  }

  /** Returns whether the command is finished. */
  #step(running: Running): boolean {
    const { session, command, work } = running;
    try {
      if (!work.step()) return false;
      running.failure = work.failure;
    } catch (error) {
      running.failure = failureOf(error, command, this.#node.runtime.log);
    }
    const { failure } = running;
    if (failure !== undefined) this.#node.countError(failure);
    if (session.isBlocked) return true;
    if (failure !== undefined) {
      session.respond((out) => writeError(out, failure));
      return true;
    }
    if (running.isMuted) return true;
    running.isReplying = true;
    session.respond((out) => work.reply(out));
    return work.replyMore === undefined;
  }

  #replyMore({ session, work }: Running): boolean {
    let isDone = true;
    session.respond((out) => {
      isDone = work.replyMore?.(out) ?? true;
    });
    return isDone;
  }
}
