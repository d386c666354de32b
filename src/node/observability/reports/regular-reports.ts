/** The periodic reports that a node sends besides its heartbeats. */
import type { Push } from '../../../model/index.ts';
import type { Interruptions } from '../../exec/interruptions.ts';
import type { Guardrails } from '../../tenants/guardrails/index.ts';
import type { WorkloadSample } from '../hot-keys/workload-sample.ts';
import type { RequestTimes } from '../../connection/request-times.ts';
import { Curves } from './curves.ts';
import type { LeaderReports } from './leader-reports.ts';
import { Losses } from './losses.ts';
import { RecentTimes } from './recent-times.ts';
import { Refusals } from './refusals.ts';
import { ServiceLevels } from '../../tenants/service-levels.ts';
import type { Tenants } from '../../tenants/tenants.ts';
import { UsageBatches, type UsageBatch } from './usage-batches.ts';
import { WorkReports, type WorkingNode } from './work-reports.ts';
import { Workloads } from './workloads.ts';

export interface ReportSources {
  readonly tenants: Tenants;
  readonly publications: { lostOf(tenant: number): number };
  readonly guardrails: Guardrails;
  readonly featureVersion: number;
  isOpenNow(): boolean;
}

export interface ReportedNode extends WorkingNode {
  readonly requestTimes: RequestTimes;
  readonly atomic: { readonly interruptions: Interruptions };
  readonly hotKeys: { readonly workload: WorkloadSample };
  readonly engine: { readonly memoryBytes: number };
}

/** Sends one kind of report if it is due. */
type Report = (leader: LeaderReports | undefined, nowUs: number, wallUs: number) => void;

function report<Changes>(
  source: { due(nowUs: number, wallUs: number): Changes | undefined },
  send: (leader: LeaderReports, changes: Changes) => void,
): Report {
  return (leader, nowUs, wallUs) => {
    const changes = source.due(nowUs, wallUs);
    if (changes !== undefined && leader !== undefined) send(leader, changes);
  };
}

export class RegularReports {
  /** Those that count events until a leader has accepted them. No later report would make up for them. */
  readonly #counts: readonly Report[];
  readonly #serviceLevels: ServiceLevels;
  readonly #usage: UsageBatches;
  readonly #reports: readonly Report[];

  constructor(sources: ReportSources, node: ReportedNode, nowUs: number) {
    const { tenants, publications, guardrails } = sources;
    const all = () => tenants.all();
    const losses = new Losses(all, (tenant) => publications.lostOf(tenant));
    const workloads = new Workloads(() => node.hotKeys.workload, nowUs);
    this.#serviceLevels = new ServiceLevels(tenants);
    this.#usage = new UsageBatches(sources, nowUs);
    this.#counts = [
      report(losses, (to, lost) => to.reportLosses(lost.losses, lost.taken)),
      report(node.atomic.interruptions, (to, it) => to.reportInterruptions(it.news, it.taken)),
      report(guardrails, (to, { hits, taken }) => to.reportGuardrailHits(hits, taken)),
    ];
    this.#reports = [
      report(this.#usage, (to, batches) => this.#reportUsage(to, batches)),
      report(this.#serviceLevels, (to, levels) => to.reportServiceLevels(levels)),
      report(new RecentTimes(node.requestTimes, nowUs), (to, times) =>
        to.reportRequestTimes(times),
      ),
      report(new WorkReports(node, sources), (to, work) => to.reportWork(work)),
      ...this.#counts,
      report(new Curves(all, () => node.engine.memoryBytes), (to, curves) =>
        to.reportCurves(curves),
      ),
      report(new Refusals(all), (to, refusals) => to.reportRefusals(refusals)),
      report(workloads, (to, sampled) => to.reportWorkloads(sampled)),
    ];
  }

  /** To be called about ten times a second, or once a second while the node is idle. */
  report(leader: LeaderReports | undefined, nowUs: number, wallUs: number): void {
    for (const send of this.#reports) send(leader, nowUs, wallUs);
  }

  /** When a report is due that must not be a second late. */
  get dueAtUs(): number {
    return this.#serviceLevels.dueAtUs;
  }

  /** The process has stopped serving. */
  flush(leader: LeaderReports | undefined, nowUs: number, wallUs: number): void {
    if (leader === undefined) return;
    this.#reportUsage(leader, this.#usage.final(nowUs, wallUs));
    leader.presumeTaken();
    for (const send of this.#counts) send(leader, Infinity, wallUs);
  }

  #reportUsage(leader: LeaderReports, batches: readonly UsageBatch[]): void {
    for (const batch of batches)
      leader.reportUsage(batch, (answer) => this.#usage.answered(answer));
  }

  /** Sets the tenants whose service levels are reported. */
  ask(push: Push<'objectives'>): void {
    this.#serviceLevels.ask(push);
  }
}
