/**
 * One suspended transaction, script or command: see `suspensions.ts`. For each slice it gives the node
 * the context in which the work was suspended, and afterwards the node's own back.
 */
import type { ShardId } from '../../model/index.ts';
import { giveBytes, invariant, OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { Context } from './context.ts';
import { describeRequest, type SlowRequest } from './slow-request.ts';
import type { Work } from './work.ts';
import type { Replication } from '../replication/index.ts';

export type SuspendedWorkHost = {
  context: Context;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly out: OutputBuffer;
  readonly admission: { complete(call: Call, command: Command, replyStart: number): void };
  readonly tracking: { commandDone(session: Session): void };
  readonly cluster:
    | {
        readonly routing: {
          readonly shardBySlot: Int16Array;

          isReplicaOf(slot: number): boolean;
          isServing(slot: number): boolean;
        };
        readonly replication: Pick<Replication, 'ofSlot' | 'readEnded' | 'hasFollowerBehind'> & {
          readonly writer: { pump(): void; hurry(): void };
        };
      }
    | undefined;
  readonly executor: {
    took(command: Command, durationUs: number, request: () => SlowRequest): void;
  };
  beginBatch(): void;
};

const OUTPUT_BYTES = 1024;
const REPLY_PART_BYTES = 512 * 1024;

export class SuspendedWork {
  readonly session: Session;
  readonly atomic: AtomicExecution;
  /** Whether it reads a replica. */
  readonly isOnReplica: boolean;
  /** Whether it has changes that are not in the replication stream, as of the end of the last slice. */
  hasWritten = false;
  /** Whether its client has disconnected. */
  isAbandoned = false;
  readonly #node: SuspendedWorkHost;
  readonly #call: Call;
  readonly #command: Command;
  readonly #request: SlowRequest;
  readonly #work: Work;
  /** Between slices, the node's output as the work left it. Offsets into it stay valid. */
  readonly #out = new OutputBuffer(OUTPUT_BYTES);
  readonly #replyStart: number;
  /** A proxy may name keys of several slots in one command. */
  readonly #hasOneSlot: boolean;
  readonly #blocked: Session['blocked'];
  readonly #context: Context;
  #client: Client;
  #tookUs: number;
  #replyBytesSent = 0;

  /** @param replyStart where its reply begins in the node's output */
  constructor(node: SuspendedWorkHost, call: Call, work: Work, replyStart: number) {
    const { session, command } = call;
    const { context, out } = node;
    const { atomic } = context;
    invariant(command !== undefined, 'suspended work has no command');
    this.session = session;
    this.atomic = atomic;
    const { slot } = atomic;
    this.isOnReplica =
      slot === undefined ? session.isToReplica : node.cluster?.routing.isReplicaOf(slot) === true;
    this.#hasOneSlot =
      !session.origin.routesItself || command.hasOneKey || atomic.hasParts || call.domain.slot >= 0;
    this.#node = node;
    this.#call = call;
    this.#command = command;
    this.#work = work;
    this.#request = describeRequest(call);
    this.#tookUs = atomic.budget.sliceUs;
    this.#replyStart = replyStart;
    this.#out.append(out.bytes, 0, replyStart);
    out.exchange(this.#out);
    this.#pause();
    this.#context = context;
    this.#client = clientOf(session);
    node.context = new Context(atomic.another(), context.nowMs, context.isOpen);
    session.block({ reason: 'steps' });
    this.#blocked = session.blocked;
    // Invalidations of what it has read must follow the reply.
    session.beginReply();
  }

  /** The slot of all its changes; undefined if they may be in several. */
  get onlySlot(): number | undefined {
    const isSure = this.#hasOneSlot && this.#context.block?.hasRemovals !== true;
    return isSure ? this.atomic.slot : undefined;
  }

  /** The duration of its slices so far. */
  get tookUs(): number {
    return this.#tookUs;
  }

  get isTransaction(): boolean {
    return this.#command.isExec;
  }

  /** False once its command has blocked on keys. */
  get blocksClient(): boolean {
    return this.session.blocked === this.#blocked;
  }

  uses(shard: ShardId): boolean {
    const { slot } = this.atomic;
    return slot === undefined || this.#node.cluster?.routing.shardBySlot[slot] === shard;
  }

  /** Returns whether the work has ended. */
  runSlice(mayPause: boolean): boolean {
    const node = this.#node;
    const { atomic, session } = this;
    const { clock } = node.runtime;
    node.beginBatch();
    const startUs = clock.monotonicUs();
    const held =
      atomic.slot === undefined ? undefined : node.cluster?.replication.ofSlot(atomic.slot);
    if (held !== undefined) this.#context.block?.followSplit(held);
    const outside = node.context;
    const restoreClient = enterClient(session, this.#client);
    node.context = this.#context;
    node.out.exchange(this.#out);
    atomic.mayPause = mayPause;
    atomic.resume();
    const isDone = this.#work.next().done === true;
    if (isDone) node.admission.complete(this.#call, this.#command, this.#replyStart);
    else this.#pause();
    node.out.exchange(this.#out);
    node.context = outside;
    this.#client = clientOf(session);
    restoreClient();
    if (atomic.isRunning) this.#context.block?.encodeEarly();
    this.#tookUs += clock.monotonicUs() - startUs;
    session.holdsOutput(this.#out.length - this.#replyStart);
    return isDone;
  }

  #pause(): void {
    this.hasWritten = this.atomic.budget.hasWritten && !this.atomic.isPublishing;
    this.atomic.pause();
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
      this.#node.executor.took(this.#command, this.#tookUs, () => this.#request);
    this.#replyBytesSent += end - start;
    session.holdsOutput(length - end, false);
    if (end > start) session.respond((out) => out.append(bytes, start, end));
    if (end < length && !session.closed) return false;
    this.#node.tracking.commandDone(session);
    session.endReply();
    if (length > REPLY_PART_BYTES) giveBytes(bytes);
    return true;
  }
}

/** A client's namespace, permissions and guardrails. Its work keeps those that it began with. */
type Client = ReturnType<typeof clientOf>;

const clientOf = ({ namespace, user }: Session) => ({ namespace, user, rules: namespace?.rules });

/** Returns the function that undoes it. */
function enterClient(session: Session, own: Client): () => void {
  const show = ({ namespace, user, rules }: Client): void => {
    session.setNamespace(namespace);
    session.setUser(user);
    if (own.namespace !== undefined) own.namespace.rules = rules;
  };
  const outside = { ...clientOf(session), rules: own.namespace?.rules };
  show(own);
  return () => show(outside);
}
