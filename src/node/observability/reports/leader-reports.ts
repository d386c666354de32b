/** Sends a node's reports to the leader. A lost one is not retried: the next supersedes it. */
import {
  CachectlError,
  readKnown,
  usageAnswerSchema,
  type UsageAnswer,
  type UsageCall,
  type BusyCall,
  type FunctionsCall,
  type CurvesCall,
  type GuardrailsCall,
  type HotKeysCall,
  type InterruptionsCall,
  type LossesCall,
  type NodeFacts,
  type RefusalsCall,
  type RequestTimesCall,
  type ServiceLevelsCall,
  type ReportedKey,
  type WorkCall,
  type WorkloadCall,
} from '../../../model/index.ts';
import type { RpcClient, RpcOutcome } from '../../../rpc/index.ts';

const TIMEOUT_MS = 2000;
/** A commit, and the wait for all nodes. */
const FUNCTIONS_TIMEOUT_MS = 10_000;
const HOT_KEYS_TIMEOUT_MS = 1000;

export class LeaderReports {
  readonly #facts: Pick<NodeFacts, 'id' | 'bootId'>;
  readonly #leader: () => RpcClient | undefined;
  /** The `taken` of each report that has no answer yet. */
  readonly #unanswered = new Set<() => void>();

  /** @param leader returns undefined while there is no leader to report to */
  constructor(facts: Pick<NodeFacts, 'id' | 'bootId'>, leader: () => RpcClient | undefined) {
    this.#facts = facts;
    this.#leader = leader;
  }

  reportServiceLevels(levels: ServiceLevelsCall['levels']): void {
    const { id, bootId } = this.#facts;
    this.#report('node.service-levels', { id, bootId, levels } satisfies ServiceLevelsCall);
  }

  /** Reaches the socket before it returns, unless `node:tls` has had a write in this turn. */
  reportBusy(forMs: number): void {
    this.#report('node.busy', { id: this.#facts.id, forMs } satisfies BusyCall);
    this.#leader()?.flush();
  }

  reportRequestTimes(times: Omit<RequestTimesCall, 'id'>): void {
    this.#report('node.request-times', { id: this.#facts.id, ...times } satisfies RequestTimesCall);
  }

  reportWork(work: Omit<WorkCall, 'id'>): void {
    this.#report('node.work', { id: this.#facts.id, ...work } satisfies WorkCall);
  }

  reportRefusals(tenants: RefusalsCall['tenants']): void {
    this.#report('node.refusals', { id: this.#facts.id, tenants } satisfies RefusalsCall);
  }

  reportWorkloads(tenants: WorkloadCall['tenants']): void {
    this.#report('node.workloads', { id: this.#facts.id, tenants } satisfies WorkloadCall);
  }

  reportCurves(curves: CurvesCall['curves']): void {
    this.#report('node.curves', { id: this.#facts.id, curves } satisfies CurvesCall);
  }

  /** @param taken called once a leader has accepted them, which an earlier release does not */
  reportLosses(losses: LossesCall['losses'], taken: () => void): void {
    this.#report('node.losses', { id: this.#facts.id, losses } satisfies LossesCall, taken);
  }

  /** `taken` is as in `reportLosses`. */
  reportGuardrailHits(hits: GuardrailsCall['hits'], taken: () => void): void {
    this.#report('node.guardrails', { id: this.#facts.id, hits } satisfies GuardrailsCall, taken);
  }

  /** `taken` is as in `reportLosses`. */
  reportInterruptions(interruptions: InterruptionsCall['interruptions'], taken: () => void): void {
    const call: InterruptionsCall = { id: this.#facts.id, interruptions };
    this.#report('node.interruptions', call, taken);
  }

  reportUsage(batch: Omit<UsageCall, 'id' | 'bootId'>, done: (answer: UsageAnswer) => void): void {
    const call: UsageCall = { id: this.#facts.id, bootId: this.#facts.bootId, ...batch };
    this.#leader()?.call('node.usage', call, TIMEOUT_MS, (outcome) => {
      const answer = outcome.ok ? readKnown(usageAnswerSchema, outcome.body) : undefined;
      if (answer?.success === true) done(answer.data);
    });
  }

  reportHotKeys(keys: readonly ReportedKey[]): void {
    const call: HotKeysCall = { id: this.#facts.id, keys: [...keys] };
    this.#leader()?.call('node.hot-keys', call, HOT_KEYS_TIMEOUT_MS, () => {});
  }

  storeFunctions(call: FunctionsCall, done: (outcome: RpcOutcome) => void): void {
    const leader = this.#leader();
    if (leader !== undefined) leader.call('node.functions', call, FUNCTIONS_TIMEOUT_MS, done);
    else done({ ok: false, error: new CachectlError('ERR_CACHECTL_CONNECT', 'no meta leader') });
  }

  /** Call before a last report, which would otherwise repeat the counts that are on their way. */
  presumeTaken(): void {
    for (const taken of this.#unanswered) taken();
    this.#unanswered.clear();
  }

  #report(method: string, call: unknown, taken?: () => void): void {
    const leader = this.#leader();
    if (leader !== undefined && taken !== undefined) this.#unanswered.add(taken);
    leader?.call(method, call, TIMEOUT_MS, ({ ok }) => {
      if (taken !== undefined && this.#unanswered.delete(taken) && ok) taken();
    });
  }
}
