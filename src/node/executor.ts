/** Executes requests: resolves and admits each, runs its handler, and accounts for it. */
import type { Admission } from './admission/index.ts';
import { markKeyCounts } from './exec/added-keys.ts';
import { wayOf, wayOfQueued, WAYS, type Way } from './exec/ways.ts';
import type { Session } from './connection/index.ts';
import { Call, type CallHost } from './exec/call.ts';
import type { Command } from './exec/command.ts';
import { failureOf } from './exec/failure.ts';
import { runCommand, runRequest } from './exec/long-work.ts';
import { release, releaseCopied } from './exec/taken-requests.ts';
import { resolve } from './exec/refusal.ts';
import type { RequestArguments } from './request/request.ts';
import { describeRequest, type SlowRequest } from './exec/slow-request.ts';
import { transactionOf, type QueuedRequest } from './exec/transaction.ts';
import type { Rest, Work } from './exec/work.ts';
import type { WorkHost } from './exec/work-host.ts';
import { WrongTypeError } from './exec/wrong-type.ts';
import { servedSlotIn, sharesShard } from './cluster/key-slots.ts';
import type { Span } from './observability/traces.ts';
import type { Routing } from './routing/routing.ts';
import type { NodeParts } from './node-parts.ts';

/** Every call is timed if the slow log's threshold is below this. */
const SLOWLOG_TIMES_ALL_US = 1000;
/** Requests this large are timed too. */
const LARGE_REQUEST_BYTES = 32 * 1024;

export type ExecutorHost = NodeParts &
  WorkHost &
  CallHost & {
    readonly admission: Admission;
  };

type Handler = (call: Call) => Rest;

export class Executor {
  readonly #node: ExecutorHost;
  #timesAll = false;

  constructor(node: ExecutorHost) {
    this.#node = node;
  }

  /** Recomputes whether every call must be timed. */
  updateTiming(): void {
    const { settings, traces, monitors } = this.#node;
    const { latencyThresholdMs, slowlogUs } = settings;
    this.#timesAll =
      latencyThresholdMs > 0 ||
      (slowlogUs >= 0 && slowlogUs < SLOWLOG_TIMES_ALL_US) ||
      traces.isExpecting ||
      monitors.isUsed;
  }

  /** The node's reused call. */
  callOf(session: Session): Call {
    return (this.#node.atomic.call ??= new Call(this.#node, session));
  }

  /** Executes one request of a client. */
  execute(session: Session, request: RequestArguments): void {
    const node = this.#node;
    const { atomic, out } = node;
    const call = atomic.call ?? this.callOf(session);
    if (call.session !== session) call.session = session;
    if (call.domain !== session.domain) call.domain = session.domain;
    call.version = session.version;
    call.load(request);
    call.nowMs = node.nowMs;
    call.failed = false;
    const lengthBefore = out.length;
    const command = this.#admitted(call, wayOf(session));
    if (session.transaction !== undefined && command?.isAtOnce !== true) {
      transactionOf(session)?.add(call, command);
      if (command !== undefined) releaseCopied(call, node.turn);
    } else if (command !== undefined) {
      const writer = command.isRead ? undefined : node.cluster?.replication.writer;
      const addedBefore = writer?.bytesAdded ?? 0;
      this.#run(call, command, false);
      if (writer !== undefined && writer.bytesAdded > addedBefore)
        node.suspensions.followers.wrote(session, writer.bytesAdded - addedBefore);
      session.timed?.replied(command);
    }
    const isUnchecked = command === undefined ? call.failed : !command.isWork;
    if (isUnchecked) node.cluster?.limits.throttle(call, out.length - lengthBefore);
    // A deferred request has no reply yet, so it must not consume the reply mode.
    if (session.replyMode !== 'on' && !session.isBlocked) session.muteReply(lengthBefore);
    if (node.atomic !== atomic) return; // It was suspended.
    if (node.tracking.isUsed) node.tracking.commandDone(session);
    if (node.waiting.hasReady) node.waiting.serve();
  }

  /** Executes a request of a transaction or script. Returns its rest if the slice is over. */
  perform(call: Call, request: QueuedRequest): Rest {
    const node = this.#node;
    const { slot, command } = request;
    call.load(request);
    call.slot = slot;
    call.domain = call.session.domain;
    call.failed = false;
    const way = node.scripts.isRunning ? WAYS.script : wayOfQueued(request);
    if (!node.admission.admit(call, command, way)) return;
    const rest = this.#run(call, command, true);
    if (command.hasKeys && !command.isScript) node.cluster?.usedAtomically(call.session, slot);
    return rest;
  }

  /** Resolves and admits a request. Undefined if it was answered, forwarded or blocked. */
  #admitted(call: Call, way: Way): Command | undefined {
    const { table, admission } = this.#node;
    const found = table.find(call.bytes, call.starts[0], call.ends[0]);
    const command =
      found?.isPlain === true && found.takes(call.count) ? found : resolve(call, found);
    if (command === undefined) return undefined;
    call.session.lastRequest = command.fullName;
    return admission.admit(call, command, way) ? command : undefined;
  }

  /** @param isPart whether it is a part of a transaction or script; only such a one returns a rest */
  #run(call: Call, command: Command, isPart: boolean): Rest {
    const node = this.#node;
    const { atomic, hotKeys } = node;
    call.command = command;
    call.session.noteCommand(command.fullName);
    const run = command.run;
    if (run === undefined) return;
    const isTimed = this.#isAlwaysTimed(call, command) || command.times.isSampleDue(command.calls);
    const isSampled = command.hasKeys && !command.isScript && --hotKeys.untilTick === 0;
    if (isSampled) hotKeys.begin();
    const replyStart = call.out.length;
    if (command.changesKeys) atomic.claim.command = call;
    // A command that takes steps is timed too, from when its handler has returned them.
    const due = isTimed ? run : this.#attempt(call, run, isPart);
    const rest =
      due === undefined
        ? this.#continue(call, due, replyStart, isPart)
        : this.#runTimed(call, command, due, replyStart, isPart);
    // Counted afterwards, because the command may have reset the counters.
    if (!isTimed || !awaitsMemory(call)) command.calls++;
    if (isSampled) hotKeys.end(call, command);
    if (rest === undefined && node.atomic === atomic) {
      node.admission.complete(call, command, replyStart);
    }
    return rest;
  }

  #isAlwaysTimed({ starts, ends, count }: Call, command: Command): boolean {
    return this.#timesAll || command.mayBeSlow || ends[count - 1] - starts[0] > LARGE_REQUEST_BYTES;
  }

  #attempt(call: Call, run: Handler, isPart: boolean): Rest {
    const { session, out } = call;
    const replyStart = out.length;
    try {
      return run(call);
    } catch (error) {
      const failure = failureOf(error, call.command, this.#node.runtime.log);
      out.length = replyStart;
      call.fail(failure);
      if (call.command?.isExec === true) session.endTransaction();
      // The client would otherwise stay blocked forever.
      if (!isPart && session.blocked !== undefined && !(error instanceof WrongTypeError))
        session.destroy();
    }
  }

  /** Follows the handler, and runs the work that it has returned for one slice. */
  #continue(call: Call, work: Rest, replyStart: number, isPart: boolean, span?: Span): Rest {
    if (!isPart) {
      if (work !== undefined || this.#node.atomic.isRunning)
        this.#finish(call, work, replyStart, span);
    } else if (work !== undefined) {
      const rest = runCommand(this.#node, call, work, replyStart);
      if (rest.next().done !== true) return rest;
    }
  }

  /** Runs the rest of a blocking command that was woken, and has its own output. */
  finishWoken(call: Call, rest: Work): void {
    this.#finish(call, rest, 0, undefined, call.out);
  }

  /** Runs the rest of a request atomically, and suspends it if it outlasts its slice. */
  #finish(call: Call, work: Rest, replyStart: number, span?: Span, out = this.#node.out): void {
    const node = this.#node;
    const { atomic } = node;
    if (work === undefined && atomic.endsAtOnce) {
      atomic.end(call);
      return release(call, node.turn);
    }
    if (!atomic.hasParts) {
      // The generator reads the arguments in later turns.
      call.load(call.keepPacked() ?? call.keepForExecution());
      atomic.slot = slotOf(call, node.cluster?.routing);
      atomic.beginBudget();
      atomic.join();
      markKeyCounts(call.domain);
      atomic.claim.isPinning = call.command?.mayGrow === true;
    }
    const rest: Work = runRequest(node, call, work, replyStart);
    if (rest.next().done !== true)
      node.suspensions.add(call, span?.follow(call, rest) ?? rest, out, replyStart);
  }

  /** @param due the handler, or the work that it has returned */
  #runTimed(
    call: Call,
    command: Command,
    due: Handler | Work,
    replyStart: number,
    isPart: boolean,
  ): Rest {
    const { runtime, traces, turn, monitors } = this.#node;
    const { clock } = runtime;
    const isOrdinary = !this.#isAlwaysTimed(call, command);
    const span = traces.isExpecting ? traces.begin(call, command) : undefined;
    const startUs = (call.beganAtUs = clock.monotonicUs());
    const { atomic } = this.#node;
    const work = typeof due === 'function' ? this.#attempt(call, due, isPart) : due;
    const rest = this.#continue(call, work, replyStart, isPart, span);
    const endUs = clock.monotonicUs();
    const durationUs = endUs - startUs;
    turn.timed(startUs, endUs);
    span?.ran(call, durationUs);
    const isExecLater = command.isExec && this.#node.atomic !== atomic;
    if (monitors.isUsed && !awaitsMemory(call) && !isExecLater) monitors.executed(call, command);
    // A command that takes several turns is recorded when it ends, with its total time.
    if (rest !== undefined) return this.#timeRest(rest, command, describeRequest(call), durationUs);
    if (isPart || call.session.blocked === undefined)
      this.took(command, durationUs, call, isOrdinary && work === undefined);
  }

  *#timeRest(rest: Work, command: Command, request: SlowRequest, firstUs: number): Work {
    const { clock } = this.#node.runtime;
    for (let tookUs = firstUs; ; yield) {
      const startUs = clock.monotonicUs();
      const isDone = rest.next().done === true;
      tookUs += clock.monotonicUs() - startUs;
      if (isDone) return this.took(command, tookUs, request);
    }
  }

  /**
   * Records a command's duration in the histograms, latency monitor and slow log.
   *
   * @param isSample whether it stands for calls that were not timed
   */
  took(command: Command, durationUs: number, request: SlowRequest | Call, isSample = false): void {
    const { settings, latency, slowLog } = this.#node;
    command.times.add(durationUs, isSample);
    const { latencyThresholdMs, slowlogUs, slowlogLength } = settings;
    if (latencyThresholdMs > 0) {
      latency.add(command.spec.flags.includes('fast') ? 'fast-command' : 'command', durationUs);
    }
    if (slowlogUs >= 0 && durationUs >= slowlogUs && !command.skipsSlowLog) {
      slowLog.add(
        request instanceof Call ? describeRequest(request) : request,
        durationUs,
        slowlogLength,
      );
    }
  }
}

/** Whether the command has not begun, and is executed again when working memory is free. */
const awaitsMemory = ({ session }: Call): boolean => session.blocked?.reason === 'memory';

/** The slot of a command's keys; undefined if it may use any. */
function slotOf(call: Call, routing: Routing | undefined): number | undefined {
  const { command, slot, domain } = call;
  if (command?.hasKeys === true) {
    const mayBeInParts =
      call.maySpanSlots &&
      routing?.isPrimaryOf(slot) === true &&
      routing.map.shards[routing.shardBySlot[slot]].split !== undefined;
    return mayBeInParts && !sharesShard(call, command, routing.shardBySlot) ? undefined : slot;
  }
  if (command?.isOnAllKeys === true && domain.slot >= 0) return domain.slot;
  return command && routing && servedSlotIn(call, command, routing);
}
