/** Collects the contents of a heartbeat from the parts of the node. */
import type { Domain } from '../../../engine/index.ts';
import { hasFeature } from '../../../model/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { ProcessFacts } from '../../process-facts.ts';
import { evictableBytesOf } from '../../replication/index.ts';
import { memoryOf } from './capacity.ts';
import type { NodeReport } from './node-report.ts';
import { OwnMeasures, type MeasuredNode } from './own-measures.ts';
import { CpuTimes } from './cpu-times.ts';
import { ShardReports, type ReportedParts } from './shard-reports.ts';
import type { Tenants } from '../../tenants/tenants.ts';
import type { SlowLog } from '../slow-log.ts';
import { UsageReports } from './usage-reports.ts';

export interface ReportingParts extends ReportedParts {
  readonly node: ReportedParts['node'] &
    MeasuredNode &
    Parameters<typeof memoryOf>[0] & {
      readonly processFacts: () => ProcessFacts;
      readonly slowLog: Pick<SlowLog, 'takeDurations'>;
    };
  readonly tenants: Tenants;
  readonly clock: Runtime['clock'];
}

export class HeartbeatReport {
  readonly #parts: ReportingParts;
  readonly #shards: ShardReports;
  readonly #usage: UsageReports;
  readonly #measures: OwnMeasures;
  readonly #processor: CpuTimes;

  constructor(parts: ReportingParts) {
    const { node, tenants, sizes } = parts;
    this.#parts = parts;
    this.#shards = new ShardReports(parts);
    this.#processor = new CpuTimes(tenants.active, node.processFacts);
    const itemsLed = (domain: Domain): number =>
      Math.max(0, sizes.itemsLed(domain) - (domain.items - domain.reportedItems));
    this.#usage = new UsageReports(tenants, itemsLed, this.#processor);
    this.#measures = new OwnMeasures(node);
  }

  next(featureVersion: number): NodeReport {
    const { clock, node, states, tenants } = this.#parts;
    const nowUs = clock.monotonicUs();
    this.#processor.tick(nowUs, node.slowLog);
    const unreached = states.replication.unreached();
    const deposed = states.replication.deposed.recent(nowUs);
    return {
      shards: this.#shards.next(nowUs),
      ...this.#usage.next(nowUs, featureVersion),
      evictableBytes: evictableBytesOf(tenants.domains()),
      ...memoryOf(node),
      measures: this.#measures.next(nowUs),
      ...(unreached.length === 0 ? {} : { unreached }),
      ...(deposed.length > 0 && hasFeature(featureVersion, 'countedReceipts') ? { deposed } : {}),
    };
  }
}
