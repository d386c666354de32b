/**
 * One suspended transaction, script or command: see `suspensions.ts`. For each slice it puts the node into
 * the state in which the work was suspended, and afterwards back.
 */
import type { ShardId } from '../../model/index.ts';
import type { Engine } from '../../engine/index.ts';
import { giveBytes, invariant, OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import type { KnownUser } from '../admission/access/index.ts';
import type { NamespaceRules } from '../admission/guardrails/namespace-rules.ts';
import { SHARD_ROLE, type Routing } from '../cluster/routing.ts';
import type { Session } from '../connection/session.ts';
import type { SlowRequest } from '../observability/slow-log.ts';
import { describeRequest } from '../observability/slow-request.ts';
import type { AtomicEffects } from '../replication/atomic-effects.ts';
import type { Replication } from '../replication/index.ts';
import type { StreamWriter } from '../replication/stream-writer.ts';
import type { NamespaceState } from '../tenants/tenants.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { failureOf } from './failure.ts';

export interface SuspendedWorkHost {
  readonly runtime: Pick<Runtime, 'clock' | 'log' | 'timers'>;
  readonly engine: Engine;
  readonly out: OutputBuffer;
  atomic: AtomicExecution;
  call: Call | undefined;
  nowMs: number;
  readonly admission: { complete(call: Call, command: Command, replyStart: number): void };
  readonly tracking: { commandDone(session: Session): void };
  readonly cluster:
    | {
        isOpen: boolean;
        readonly routing: Pick<Routing, 'shardRoleOf' | 'shardBySlot'>;
        readonly replication: Pick<Replication, 'ofSlot' | 'readEnded'> & {
          readonly writer: Pick<StreamWriter, 'exchangeBlock' | 'pump'>;
        };
      }
    | undefined;
  beginBatch(): void;
  /** Accounts for the time that a command has taken. */
  took(command: Command, durationUs: number, request: () => SlowRequest): void;
}

/** The state that differs between the work and the rest of the node. */
interface Context {
  readonly atomic: AtomicExecution;
  readonly call: Call | undefined;
  readonly block: AtomicEffects | undefined;
  readonly nowMs: number;
  readonly isOpen: boolean;
  readonly namespace: NamespaceState | undefined;
  readonly user: KnownUser | undefined;
  readonly rules: NamespaceRules | undefined;
  readonly mayUseHeadroom: boolean;
  readonly replacedBytes: number;
}

const OUTPUT_BYTES = 1024;
const REPLY_PART_BYTES = 512 * 1024;
const LONG_SLICE_US = 5000;

export class SuspendedWork {
  readonly session: Session;
  readonly namespace: NamespaceState;
  readonly atomic: AtomicExecution;
  /** Whether it reads a replica. */
  readonly isOnReplica: boolean;
  isDone = false;
  /** As of the end of the last slice. */
  hasWritten = false;
  /** Whether its client has disconnected. */
  isAbandoned = false;
  readonly #node: SuspendedWorkHost;
  readonly #call: Call;
  readonly #command: Command;
  readonly #request: SlowRequest;
  /** Between slices, the node's output as the work left it. Offsets into it stay valid. */
  readonly #out = new OutputBuffer(OUTPUT_BYTES);
  readonly #replyStart: number;
  #context: Context;
  #tookUs: number;
  #replyBytesSent = 0;

  constructor(node: SuspendedWorkHost, call: Call, replyStart: number) {
    const { session, command } = call;
    const { namespace } = session;
    const { atomic, out } = node;
    invariant(namespace !== undefined && command !== undefined, 'work without a namespace');
    this.session = session;
    this.namespace = namespace;
    this.atomic = atomic;
    const { slot } = atomic;
    this.isOnReplica =
      slot !== undefined && node.cluster?.routing.shardRoleOf(slot) === SHARD_ROLE.replica;
    this.#node = node;
    this.#call = call;
    this.#command = command;
    this.#request = describeRequest(call);
    this.#tookUs = atomic.budget.sliceUs;
    this.#replyStart = replyStart;
    this.#out.append(out.bytes, 0, out.length);
    out.length = replyStart;
    this.#pause();
    this.#context = this.#switchTo({
      ...{ atomic: atomic.another(), call: undefined, block: undefined },
      ...{ nowMs: node.nowMs, isOpen: node.cluster?.isOpen === true },
      ...{ namespace, user: session.user, rules: namespace.rules },
      ...{ mayUseHeadroom: false, replacedBytes: 0 },
    });
    session.block({ reason: 'steps' });
    // Invalidations of what it has read must follow the reply.
    session.beginReply();
  }

  /** The slot of all its changes; undefined if they may be in several. */
  get onlySlot(): number | undefined {
    return this.#context.block?.hasRemovals === true ? undefined : this.atomic.slot;
  }

  uses(shard: ShardId): boolean {
    const { slot } = this.atomic;
    return slot === undefined || this.#node.cluster?.routing.shardBySlot[slot] === shard;
  }

  runToEnd(): void {
    this.atomic.mayPause = false;
    while (!this.runSlice());
  }

  /** Returns whether the work has ended. */
  runSlice(): boolean {
    const node = this.#node;
    const { atomic } = this;
    const { clock } = node.runtime;
    node.beginBatch();
    const startUs = clock.monotonicUs();
    const held =
      atomic.slot === undefined ? undefined : node.cluster?.replication.ofSlot(atomic.slot);
    if (held !== undefined) this.#context.block?.followSplit(held);
    const outside = this.#switchTo(this.#context);
    node.out.exchange(this.#out);
    this.#setLocked(false);
    const hadEnded = !atomic.isRunning;
    atomic.resume();
    try {
      atomic.rest.resume();
    } catch (error) {
      this.#fail(error);
    }
    // A last step that stored a large value has used up this slice.
    const mayPublish = !atomic.isRunning && clock.monotonicUs() - startUs < LONG_SLICE_US;
    this.isDone = (mayPublish || hadEnded) && atomic.publishSome(this.#call);
    if (this.isDone) this.#complete();
    else this.#pause();
    node.out.exchange(this.#out);
    this.#context = this.#switchTo(outside);
    if (atomic.isRunning) this.#context.block?.encodeEarly();
    this.#tookUs += clock.monotonicUs() - startUs;
    return this.isDone;
  }

  #pause(): void {
    this.hasWritten = this.atomic.budget.hasWritten;
    this.atomic.pause();
    this.#setLocked(true);
  }

  #fail(error: unknown): void {
    const call = this.#call;
    const { out, runtime } = this.#node;
    const failure = failureOf(error, this.#command, runtime.log);
    if (this.atomic.isRunning) this.atomic.end(call);
    out.length = this.#replyStart;
    call.out = out;
    call.fail(failure);
    this.atomic.rest.clear();
  }

  #complete(): void {
    this.#node.admission.complete(this.#call, this.#command, this.#replyStart);
  }

  /**
   * Sends the next part of the reply of work that has ended, and returns whether it was the last. Its
   * client stays blocked.
   */
  replySome(): boolean {
    const { session } = this;
    const { bytes, length } = this.#out;
    const start = this.#replyStart + this.#replyBytesSent;
    const end = Math.min(length, start + REPLY_PART_BYTES);
    if (this.#replyBytesSent === 0)
      this.#node.took(this.#command, this.#tookUs, () => this.#request);
    this.#replyBytesSent += end - start;
    session.respond((out) => out.append(bytes, start, end));
    if (end < length && !session.closed) return false;
    this.#node.tracking.commandDone(session);
    session.endReply();
    if (length > REPLY_PART_BYTES) giveBytes(bytes);
    return true;
  }

  #setLocked(isLocked: boolean): void {
    for (const domain of this.namespace.databases.values()) domain.isLocked = isLocked;
  }

  /** Returns the context that it replaces. */
  #switchTo(next: Context): Context {
    const node = this.#node;
    const { session, namespace } = this;
    const { engine, cluster } = node;
    const { allocator } = engine;
    invariant(cluster !== undefined, 'work is suspended on a standalone node');
    const previous: Context = {
      atomic: node.atomic,
      call: node.call,
      block: cluster.replication.writer.exchangeBlock(next.block),
      nowMs: node.nowMs,
      isOpen: cluster.isOpen,
      namespace: session.namespace,
      user: session.user,
      rules: namespace.rules,
      mayUseHeadroom: allocator.mayUseHeadroom,
      replacedBytes: allocator.replacedBytes,
    };
    node.atomic = next.atomic;
    node.call = next.call;
    node.nowMs = engine.nowMs = next.nowMs;
    cluster.isOpen = next.isOpen;
    session.namespace = next.namespace;
    session.setUser(next.user);
    namespace.rules = next.rules;
    allocator.mayUseHeadroom = next.mayUseHeadroom;
    allocator.replacedBytes = next.replacedBytes;
    return previous;
  }
}
