/**
 * Continues a client's trace in the node: `TRACE.PARENT` names the parent span of its next command.
 * That command is timed, and exported once a replica has its writes.
 *
 * Other commands pay nothing for this.
 */
import {
  TIMING,
  type TraceContext,
  type TracedCommand,
  type TraceSink,
} from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { Durability } from '../replication/durability.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import type { Work } from '../exec/work.ts';
import type { Session } from '../connection/session.ts';
import type { HeldShard } from '../replication/held-shard.ts';

/** If no replica has the write by then, the span ends without a replication time. */
const REPLICATED_MS_MAX = TIMING.failoverMs;

export interface TracesHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  /** Undefined: the node is standalone. */
  readonly cluster:
    | {
        readonly replication: { ofSlot(slot: number): HeldShard | undefined };
        readonly durability: Pick<Durability, 'wait'>;
      }
    | undefined;
  /** Called when `isExpecting` may have changed. */
  updateTiming(): void;
}

export class Traces {
  /** Undefined: spans are not exported, and trace contexts are ignored. */
  sink: TraceSink | undefined;
  readonly #node: TracesHost;
  readonly #expected = new Map<Session, TraceContext>();

  constructor(node: TracesHost) {
    this.#node = node;
  }

  /** Whether a client's next command is to be traced. */
  get isExpecting(): boolean {
    return this.#expected.size > 0;
  }

  /** @returns whether the session's next command will have a span */
  expect(session: Session, parent: TraceContext): boolean {
    if (this.sink === undefined || !parent.isSampled) return false;
    this.#expected.set(session, parent);
    this.#node.updateTiming();
    return true;
  }

  forget(session: Session): void {
    if (this.#expected.delete(session)) this.#node.updateTiming();
  }

  /** Call before each command while `isExpecting`. Undefined if it has no span. */
  begin(call: Call, command: Command): Span | undefined {
    const parent = this.#expected.get(call.session);
    const { sink } = this;
    if (parent === undefined || sink === undefined) return undefined;
    if (command.fullName === 'trace.parent') return undefined;
    this.forget(call.session);
    return new Span(this.#node, sink, call, command, parent);
  }
}

/** One traced command. If it takes several slices, it lasts until the end of the last. */
export class Span {
  readonly #node: TracesHost;
  readonly #sink: TraceSink;
  readonly #start: Pick<TracedCommand, 'parent' | 'command' | 'startUs' | 'tenant'>;
  readonly #beganUs: number;
  readonly #domain: Call['domain'];
  readonly #before: Pick<TracedCommand, 'hits' | 'misses'>;
  /** Undefined if it has no keys. */
  readonly #slot: number | undefined;
  /** The end of its shard's stream before the current slice. */
  #streamEnd: number | undefined;
  #hasWritten = false;
  #isSuspended = false;

  constructor(
    node: TracesHost,
    sink: TraceSink,
    call: Call,
    command: Command,
    parent: TraceContext,
  ) {
    const { clock } = node.runtime;
    const tenant = call.session.namespace?.tenant.record.name;
    this.#node = node;
    this.#sink = sink;
    this.#start = {
      parent,
      command: command.fullName.toUpperCase(),
      startUs: clock.wallUs(),
      ...(tenant === undefined ? {} : { tenant }),
    };
    this.#beganUs = clock.monotonicUs();
    this.#domain = call.domain;
    this.#before = { hits: call.domain.hits, misses: call.domain.misses };
    this.#slot = command.hasKeys ? call.slot : undefined;
    this.#streamEnd = this.#held()?.backlog.end;
  }

  /** Call with the rest of a request that is being suspended, and run the result instead. */
  follow(call: Call, rest: Work): Work {
    this.#isSuspended = true;
    return this.#endAfter(call, rest);
  }

  /** Call after the first slice, which is the only one of most commands. */
  ran(call: Call, durationUs: number): void {
    this.#noteWrites();
    if (this.#isSuspended) return;
    const outcome = this.#outcomeOf(call);
    const { session } = call;
    if (session.blocked?.reason !== 'steps') return this.#record(outcome, durationUs);
    // A long read has looked up its keys, and its client is blocked until the reply is written.
    session.block({ ...session.blocked.block, onEnd: () => this.#record(outcome, this.#ageUs()) });
  }

  *#endAfter(call: Call, rest: Work): Work {
    for (; ; yield) {
      // Other namespaces write to the shard between its slices.
      this.#streamEnd = this.#held()?.backlog.end;
      const isDone = rest.next().done === true;
      this.#noteWrites();
      if (isDone) return this.#record(this.#outcomeOf(call), this.#ageUs());
    }
  }

  #held(): HeldShard | undefined {
    return this.#slot === undefined
      ? undefined
      : this.#node.cluster?.replication.ofSlot(this.#slot);
  }

  #ageUs(): number {
    return this.#node.runtime.clock.monotonicUs() - this.#beganUs;
  }

  #noteWrites(): void {
    this.#hasWritten ||= this.#held()?.backlog.end !== this.#streamEnd;
  }

  #outcomeOf({ failed }: Call): Outcome {
    // `CONFIG RESETSTAT` may have run between its slices.
    const hits = Math.max(0, this.#domain.hits - this.#before.hits);
    const misses = Math.max(0, this.#domain.misses - this.#before.misses);
    return { isFailed: failed, hits, misses };
  }

  #record(outcome: Outcome, durationUs: number): void {
    const { cluster } = this.#node;
    const held = this.#held();
    const place = held === undefined ? {} : { shard: held.id, epoch: held.epoch };
    const traced: TracedCommand = { ...this.#start, ...outcome, ...place, durationUs };
    if (cluster === undefined || held === undefined || !this.#hasWritten) {
      this.#sink.record(traced);
      return;
    }
    const written = new Map([[held.term, held.backlog.end]]);
    cluster.durability.wait(written, 1, REPLICATED_MS_MAX, (replicas) => {
      this.#sink.record(replicas === 0 ? traced : { ...traced, replicatedUs: this.#ageUs() });
    });
  }
}

type Outcome = Pick<TracedCommand, 'isFailed' | 'hits' | 'misses'>;
