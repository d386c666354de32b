/**
 * One suspended transaction, script or command: see `suspensions.ts`. For each slice it gives the node
 * the context in which the work was suspended, and afterwards the node's own back.
 */
import type { Shard, ShardId } from '../../model/index.ts';
import type { Domain, DomainAccount } from '../../engine/index.ts';
import { giveBytes, invariant, OutputBuffer } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { RequestArguments } from '../request/request.ts';
import { countAddedKeys, forgetAddedKeys, markKeyCounts } from './added-keys.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { describeRequest, type SlowRequest } from './slow-request.ts';
import type { Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

const OUTPUT_BYTES = 1024;
const REPLY_PART_BYTES = 512 * 1024;

export class SuspendedWork {
  readonly session: Session;
  readonly command: Command;
  readonly atomic: AtomicExecution;
  /** The database in which it began. */
  readonly domain: Domain;
  /** Whether it reads a replica. */
  readonly isOnReplica: boolean;
  /** Yields after each slice. */
  readonly slices: Work;
  /** Follows `slices`. Yields after each part, and returns false if the command has blocked on keys. */
  readonly reply: Work<boolean>;
  /** Whether it has changes that are not in the replication stream, as of the end of the last slice. */
  hasWritten = false;
  /** Whether its client has disconnected. */
  isAbandoned = false;
  /** The duration of its slices so far. */
  tookUs: number;
  readonly #node: WorkHost;
  /** The output to which the work writes. */
  readonly #target: OutputBuffer;
  /** Between slices, that output as the work left it. Offsets into it stay valid. */
  readonly #out = new OutputBuffer(OUTPUT_BYTES);
  /** A proxy may name keys of several slots in one command. */
  readonly #hasOneSlot: boolean;
  /** Those of its namespace and tenant when it began. A lower one would cut a script in half. */
  readonly #quotas: Quotas;
  /** The net size of what its slices have removed. */
  #freedBytes = 0;

  /** @param replyStart where its reply begins in `out` */
  constructor(node: WorkHost, call: Call, work: Work, out: OutputBuffer, replyStart: number) {
    const { session, command } = call;
    const { context: atomic } = node;
    const { slot } = atomic;
    invariant(command !== undefined, 'suspended work has no command');
    this.session = session;
    this.command = command;
    this.atomic = atomic;
    this.tookUs = atomic.budget.sliceUs;
    const routedSlot = slot ?? (command.isExec || command.isScript ? atomic.routedSlot : -1);
    this.isOnReplica =
      routedSlot < 0 ? session.isToReplica : node.cluster?.routing.isReplicaOf(routedSlot) === true;
    this.#hasOneSlot =
      !session.origin.routesItself || command.hasOneKey || atomic.hasParts || call.domain.slot >= 0;
    this.#node = node;
    this.#target = out;
    this.domain = call.domain;
    const { account } = call.domain;
    this.#quotas = quotasOf([account, account.top]);
    // A proxy takes the reply before a blocking command, if it comes alone, to mean that it has blocked.
    const sentStart = command.isBlocking && session.origin.kind === 'proxy' ? 0 : replyStart;
    this.#out.append(out.bytes, 0, sentStart);
    out.exchange(this.#out);
    this.#pause(atomic.claim.bytesBeforeIn(account));
    atomic.settings = { ...node.settings };
    node.context = atomic.another();
    session.block({ reason: 'steps' });
    this.#holdOutput(sentStart, false);
    // Invalidations of what it has read must follow the reply.
    session.beginReply();
    // The connection's buffer is reused. A single command has its own copy already.
    const request = command.isExec || command.isOfScripting ? call.keepForExecution() : call.view();
    this.slices = this.#run(call, request, work, replyStart, clientOf(session));
    this.reply = this.#send(describeRequest(call), sentStart, session.blocked);
  }

  /** The slot of all its changes; undefined if they may be in several. */
  get onlySlot(): number | undefined {
    const isSure = this.#hasOneSlot && this.atomic.block?.hasRemovals !== true;
    return isSure ? this.atomic.slot : undefined;
  }

  get mayWrite(): boolean {
    const { command, atomic } = this;
    const isWrite = (command.isWrite || command.isExec) && atomic.mayWrite;
    return this.hasWritten || (isWrite && !atomic.isPublishing);
  }

  uses(shard: ShardId): boolean {
    const { slot } = this.atomic;
    if (slot === undefined || this.#node.cluster?.routing.shardBySlot[slot] === shard) return true;
    return this.shardsRead.some(({ id }) => id === shard);
  }

  /** The shards whose keys it has listed or counted. */
  get shardsRead(): readonly Shard[] {
    const { shownMap } = this.atomic;
    return (shownMap && this.#node.cluster?.routing.shardsLedIn(shownMap)) ?? [];
  }

  *#run(
    call: Call,
    request: RequestArguments,
    work: Work,
    replyStart: number,
    client: Client,
  ): Work {
    const node = this.#node;
    const { atomic, session } = this;
    for (; ; yield) {
      node.beginBatch();
      const startUs = node.runtime.clock.monotonicUs();
      const held =
        atomic.slot === undefined ? undefined : node.cluster?.replication.ofSlot(atomic.slot);
      if (held !== undefined) atomic.block?.followSplit(held);
      const outside = node.context;
      const leaveClient = enterClient(session, client);
      const restoreQuotas = raiseQuotas(this.#quotas);
      const memoryBytes = atomic.settings?.memoryBytes ?? 0;
      const isLowered = memoryBytes > node.engine.memoryBytes;
      if (isLowered) node.engine.assumeMemoryBytes(memoryBytes);
      node.context = atomic;
      this.#target.exchange(this.#out);
      atomic.resume();
      node.engine.allocator.withhold(this.domain, 0);
      const bytesBefore = this.domain.account.ownBytes;
      markKeyCounts(this.domain);
      const isDone = work.next().done === true;
      if (isDone) node.admission.complete(call.load(request), this.command, replyStart);
      else this.#pause(bytesBefore);
      if (isDone && this.command.isExec && node.monitors.isUsed)
        node.monitors.executed(call, this.command);
      this.#target.exchange(this.#out);
      node.context = outside;
      restoreQuotas();
      if (isLowered) node.engine.setMemoryBytes(node.settings.memoryBytes);
      leaveClient();
      this.tookUs += node.runtime.clock.monotonicUs() - startUs;
      this.#holdOutput(replyStart, true);
      if (isDone) return forgetAddedKeys(this.domain);
    }
  }

  /** A pop counts in full from its start, so that no other is admitted to the same room. */
  #holdOutput(replyStart: number, isChecked: boolean): void {
    const poppedBytes = this.#node.clientMemory.poppedBytes(this.session);
    this.session.holdsOutput(Math.max(this.#out.length - replyStart, poppedBytes), isChecked);
  }

  /** @param bytesBefore the size of its namespace before the slice */
  #pause(bytesBefore: number): void {
    const { engine } = this.#node;
    this.hasWritten = this.atomic.budget.hasWritten && !this.atomic.isPublishing;
    this.atomic.pause();
    countAddedKeys(this.domain);
    this.#freedBytes += bytesBefore - this.domain.account.ownBytes;
    engine.allocator.withhold(this.domain, this.hasWritten ? Math.max(0, this.#freedBytes) : 0);
  }

  *#send(request: SlowRequest, replyStart: number, blocked: Session['blocked']): Work<boolean> {
    const { session } = this;
    const { bytes, length } = this.#out;
    this.#node.executor.took(this.command, this.tookUs, request);
    for (let start = replyStart; ; start += REPLY_PART_BYTES) {
      const end = Math.min(length, start + REPLY_PART_BYTES);
      session.holdsOutput(length - end, false);
      if (end > start) session.respond((out) => out.append(bytes, start, end));
      if (end === length || session.closed) break;
      yield;
    }
    this.#node.tracking.commandDone(session);
    // In RESP2, a message for a subscription that began and ended within it would pass for a reply.
    const hasLeft = this.atomic.messages.hasSubscribed && !session.isBoundToSubscribe;
    session.endReply(hasLeft && session.version === 2);
    if (length > REPLY_PART_BYTES) giveBytes(bytes);
    if (this.isAbandoned) this.#node.forget(session);
    return session.blocked === blocked;
  }
}

/** A client's namespace, permissions and guardrails. Its work keeps those that it began with. */
type Client = ReturnType<typeof clientOf>;

const clientOf = ({ namespace, user }: Session) => ({ namespace, user, rules: namespace?.rules });

/** Returns the function that undoes it, and keeps in `own` what the work has changed. */
function enterClient(session: Session, own: Client): () => void {
  const ruled = own.namespace;
  const show = ({ namespace, user, rules }: Client): void => {
    session.setNamespace(namespace);
    session.setUser(user);
    if (ruled !== undefined) ruled.rules = rules;
  };
  const outside = { ...clientOf(session), rules: ruled?.rules };
  show(own);
  return () => {
    Object.assign(own, clientOf(session));
    show(outside);
  };
}

/** The memory limits of accounts on this node. */
type Quotas = ReadonlyMap<DomainAccount, number>;

const quotasOf = (accounts: Iterable<DomainAccount>): Quotas =>
  new Map([...accounts].map((account) => [account, account.bytesMax]));

/** Raises the limits to at least these. Returns the function that undoes it. */
function raiseQuotas(quotas: Quotas): () => void {
  const present = quotasOf(quotas.keys());
  for (const [account, bytes] of quotas) account.bytesMax = Math.max(account.bytesMax, bytes);
  return () => {
    for (const [account, bytes] of present) account.bytesMax = bytes;
  };
}
