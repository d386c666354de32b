/** Keeps what nodes report besides their heartbeats, or passes it to the loop that commits it. */
import type { z } from 'zod';
import {
  curvesCallSchema,
  guardrailsCallSchema,
  hotKeysCallSchema,
  interruptionsCallSchema,
  lossesCallSchema,
  refusalsCallSchema,
  workloadCallSchema,
  requestTimesCallSchema,
  workCallSchema,
  type CurvesCall,
  type RequestTimesCall,
  type NodeDetailsCall,
  type NodeId,
  type RefusalsCall,
  type WorkloadCall,
  type WorkCall,
} from '../../model/index.ts';
import { HistoryLoop, UsageLoop } from '../history/index.ts';
import { HotKeyReports, LatestReports } from '../fleet/index.ts';
import { GuardrailLoop } from './guardrails.ts';
import { InterruptionLoop } from './interruptions.ts';
import { LossLoop } from './losses.ts';

/** A node's reports other than heartbeats. */
export interface NodeAccount {
  /** Each of these reports is undefined unless it is recent. */
  readonly requestTimes: RequestTimesCall | undefined;
  readonly work: WorkCall | undefined;
  readonly workloads: WorkloadCall | undefined;
  readonly curves: CurvesCall | undefined;
  readonly refusals: RefusalsCall | undefined;
  /** It has reported no curves, but this leader is too new to conclude that it has none. */
  readonly mayOweCurves?: boolean;
  /** Undefined if the node has sent none in this session. */
  readonly details: NodeDetailsCall | undefined;
  /** Topics of `PUSHES` that the node has not applied despite repeated pushes. */
  readonly refused: readonly string[];
}

/** Parses the call's body, checks its sender, passes it to `keep`, and answers it. */
export type TakeReport = <Call extends { readonly id: NodeId }>(
  schema: z.ZodType<Call>,
  keep: (call: Call) => void,
) => void;

/** Nodes report request times every 15 seconds. */
const REQUEST_TIMES_KEPT_MS = 35_000;
/** Nodes report work and workloads every 5 seconds. */
const WORK_KEPT_MS = 15_000;
/** Nodes report curves every 15 seconds. */
const CURVES_KEPT_MS = 35_000;
const CURVES_AWAITED_US = 17_000_000;
/** Nodes report them every second, while there are any. */
const REFUSALS_KEPT_MS = 3000;

export class NodeReports {
  readonly history = new HistoryLoop();
  readonly usage = new UsageLoop();
  readonly hotKeys = new HotKeyReports();
  readonly losses = new LossLoop();
  readonly interruptions = new InterruptionLoop();
  readonly guardrails = new GuardrailLoop();
  readonly #requestTimes = new LatestReports<RequestTimesCall>(REQUEST_TIMES_KEPT_MS);
  readonly #work = new LatestReports<WorkCall>(WORK_KEPT_MS);
  readonly #workloads = new LatestReports<WorkloadCall>(WORK_KEPT_MS);
  readonly #curves = new LatestReports<CurvesCall>(CURVES_KEPT_MS);
  readonly #refusals = new LatestReports<RefusalsCall>(REFUSALS_KEPT_MS);

  take(method: string, take: TakeReport, nowUs: number): void {
    if (method === 'node.hot-keys') take(hotKeysCallSchema, (it) => this.hotKeys.take(it, nowUs));
    else if (method === 'node.losses') take(lossesCallSchema, (it) => this.losses.take(it));
    else if (method === 'node.interruptions')
      take(interruptionsCallSchema, (it) => this.interruptions.take(it));
    else if (method === 'node.guardrails')
      take(guardrailsCallSchema, (it) => this.guardrails.take(it));
    else if (method === 'node.request-times')
      take(requestTimesCallSchema, (it) => this.#requestTimes.take(it.id, it, nowUs));
    else if (method === 'node.work') take(workCallSchema, (it) => this.#takeWork(it, nowUs));
    else if (method === 'node.workloads')
      take(workloadCallSchema, (it) => this.#workloads.take(it.id, it, nowUs));
    else if (method === 'node.curves')
      take(curvesCallSchema, (it) => this.#curves.take(it.id, it, nowUs));
    else take(refusalsCallSchema, (it) => this.#refusals.take(it.id, it, nowUs));
  }

  #takeWork({ load, ...work }: WorkCall, nowUs: number): void {
    this.#work.take(work.id, work, nowUs);
    if (load !== undefined) this.history.tenants.take(work.id, load);
  }

  of(node: NodeId, nowUs: number, electedAtUs: number): Omit<NodeAccount, 'details' | 'refused'> {
    const curves = this.#curves.of(node, nowUs);
    return {
      requestTimes: this.#requestTimes.of(node, nowUs),
      work: this.#work.of(node, nowUs),
      workloads: this.#workloads.of(node, nowUs),
      curves,
      mayOweCurves: curves === undefined && nowUs < electedAtUs + CURVES_AWAITED_US,
      refusals: this.#refusals.of(node, nowUs),
    };
  }

  forget(id: NodeId): void {
    this.hotKeys.forget(id);
    this.#requestTimes.forget(id);
    this.#work.forget(id);
    this.#workloads.forget(id);
    this.#curves.forget(id);
    this.#refusals.forget(id);
  }
}
