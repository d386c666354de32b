/** Answers the leader's pushes that ask for something: seals, freezes and fences. */
import type { FencedCall, NodeFacts, ReachedPosition, ReportCall } from '../../model/index.ts';
import type { RpcClient } from '../../rpc/index.ts';
import type { Timers } from '../../base/runtime/index.ts';

/** Answers a `seal` or a `freeze`. */
export type ReportPositions = (positions: readonly ReachedPosition[], error?: string) => void;

/** Answers a `fence`. */
export type ConfirmFences = (fences: FencedCall['fences']) => void;

const TIMEOUT_MS = 2000;

export class PushAnswers {
  readonly #timers: Timers;
  readonly #facts: NodeFacts;
  readonly #client: () => RpcClient | undefined;
  /** Positions collected in this turn of the event loop, by push id. */
  readonly #positions = new Map<number, ReachedPosition[]>();

  constructor(timers: Timers, facts: NodeFacts, client: () => RpcClient | undefined) {
    this.#timers = timers;
    this.#facts = facts;
    this.#client = client;
  }

  /** Batches the answers for shards that were requested separately under one id. */
  to(id: number): ReportPositions {
    return (positions, error) => {
      if (error !== undefined) {
        this.#report({ id, positions: [], error });
        return;
      }
      if (this.#positions.size === 0) this.#timers.defer(() => this.#reportGathered());
      const gathered = this.#positions.get(id);
      if (gathered === undefined) this.#positions.set(id, [...positions]);
      else gathered.push(...positions);
    };
  }

  confirm(fences: FencedCall['fences']): void {
    this.#call('node.fenced', { bootId: this.#facts.bootId, fences });
  }

  #reportGathered(): void {
    const gathered = [...this.#positions];
    this.#positions.clear();
    for (const [id, positions] of gathered) this.#report({ id, positions });
  }

  #report(report: Omit<ReportCall, 'nodeId'>): void {
    this.#call('node.report', { ...report, nodeId: this.#facts.id });
  }

  #call(method: string, body: ReportCall | FencedCall): void {
    this.#client()?.call(method, body, TIMEOUT_MS, () => {}, { isIdempotent: true });
  }
}
