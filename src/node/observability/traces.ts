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

  /**
   * Call before each command while `isExpecting`.
   *
   * @returns a function to call after it; undefined if it has no span
   */
  begin(
    { session, domain, slot }: Call,
    command: Command,
  ): ((call: Call, durationUs: number) => void) | undefined {
    const parent = this.#expected.get(session);
    const { sink } = this;
    if (parent === undefined || sink === undefined) return undefined;
    if (command.fullName === 'trace.parent') return undefined;
    this.forget(session);
    const { clock } = this.#node.runtime;
    const { cluster } = this.#node;
    const [startUs, beganUs] = [clock.wallUs(), clock.monotonicUs()];
    const { hits, misses } = domain;
    const held = command.hasKeys ? cluster?.replication.ofSlot(slot) : undefined;
    const endBefore = held?.backlog.end;
    return ({ failed }, durationUs) => {
      const tenant = session.namespace?.tenant.record.name;
      const place = held === undefined ? {} : { shard: held.id, epoch: held.epoch };
      const traced: TracedCommand = {
        parent,
        command: command.fullName.toUpperCase(),
        startUs,
        durationUs,
        isFailed: failed,
        hits: domain.hits - hits,
        misses: domain.misses - misses,
        ...(tenant === undefined ? {} : { tenant }),
        ...place,
      };
      const end = held?.backlog.end;
      if (cluster === undefined || held === undefined || end === undefined || end === endBefore) {
        sink.record(traced);
        return;
      }
      cluster.durability.wait(new Map([[held.term, end]]), 1, REPLICATED_MS_MAX, (replicas) => {
        const replicatedUs = clock.monotonicUs() - beganUs;
        sink.record(replicas === 0 ? traced : { ...traced, replicatedUs });
      });
    };
  }
}
