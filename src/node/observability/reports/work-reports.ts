/**
 * Reports recent slow commands, error counts, client counts and tenant load to the leader every few
 * seconds. The report contains no tenant's values. Pure.
 */
import {
  hasFeature,
  SLOW_COMMANDS_REPORTED_MAX,
  type SlowCommand,
  type WorkCall,
} from '../../../model/index.ts';
import type { Tenants } from '../../tenants/tenants.ts';
import { keyText } from '../../key-text.ts';
import type { SlowLogEntry } from '../slow-log.ts';
import type { NodeStats } from '../../stats/stats.ts';
import { LoadReports } from './load-reports.ts';

const PERIOD_US = 5_000_000;

/** Known error codes. Scripts can return any other, which may contain data that they read. */
const CODES: ReadonlySet<string> = new Set([
  ...['ERR', 'WRONGTYPE', 'OOM', 'BUSYKEY', 'NOSCRIPT', 'NOTBUSY', 'EXECABORT', 'UNBLOCKED'],
  ...[
    'NOAUTH',
    'WRONGPASS',
    'NOPERM',
    'DENIED',
    'NOPROTO',
    'QUOTA',
    'GUARD',
    'OVERLOADED',
    'NOREPLICAS',
    'READONLY',
  ],
  ...['MOVED', 'CROSSSLOT', 'TRYAGAIN', 'CLUSTERDOWN', 'LOADING'],
]);
const OTHER = 'other';

export interface WorkingNode {
  readonly slowLog: { readonly entries: readonly SlowLogEntry[] };
  readonly stats: Pick<
    NodeStats,
    'errorsByCode' | 'crossSlots' | 'rejectedConnections' | 'disconnectedSlow'
  >;
  readonly sessions: { readonly size: number };
  readonly settings: { readonly clientsMax: number };
}

interface WorkingCluster {
  readonly featureVersion: number;
  readonly tenants: Pick<Tenants, 'all'>;
}

export class WorkReports {
  readonly #node: WorkingNode;
  readonly #cluster: WorkingCluster;
  readonly #loads = new LoadReports();
  /** The last reported counts, by error code. */
  #errors = new Map<string, WorkCall['errors'][number]>();
  #dueAtUs = 0;

  constructor(node: WorkingNode, cluster: WorkingCluster) {
    this.#cluster = cluster;
    this.#node = node;
  }

  /** The report that is due now, if any. */
  due(nowUs: number, wallUs: number): Omit<WorkCall, 'id'> | undefined {
    if (nowUs < this.#dueAtUs) return undefined;
    this.#dueAtUs = nowUs + PERIOD_US;
    const { slowLog, stats, sessions, settings } = this.#node;
    const isKnown = hasFeature(this.#cluster.featureVersion, 'crossSlotCounts');
    const crossSlots = isKnown ? stats.crossSlots.all : [];
    this.#countErrors(Math.floor(wallUs / 1000));
    const load = this.#loads.next(this.#cluster.tenants.all(), nowUs);
    const hasLoad = load !== undefined && hasFeature(this.#cluster.featureVersion, 'loadHistory');
    return {
      ...(hasLoad && { load }),
      slowCommands: slowLog.entries.slice(0, SLOW_COMMANDS_REPORTED_MAX).map(slowCommand),
      errors: [...this.#errors.values()],
      ...(crossSlots.length === 0 ? {} : { crossSlots }),
      clients: {
        connected: sessions.size,
        max: settings.clientsMax,
        refused: stats.rejectedConnections,
        endedUnread: stats.disconnectedSlow,
      },
    };
  }

  #countErrors(wallMs: number): void {
    const counts = new Map<string, number>();
    for (const [word, count] of this.#node.stats.errorsByCode) {
      const code = CODES.has(word) ? word : OTHER;
      counts.set(code, (counts.get(code) ?? 0) + count);
    }
    const before = this.#errors;
    this.#errors = new Map(
      [...counts].map(([code, count]) => {
        const reported = before.get(code);
        return [code, reported?.count === count ? reported : { code, count, lastMs: wallMs }];
      }),
    );
  }
}

function slowCommand(entry: SlowLogEntry): SlowCommand {
  const { atSeconds, durationUs, command, tenant, key, isKeyCut } = entry;
  return {
    atMs: atSeconds * 1000,
    durationUs,
    command,
    tenant,
    key: key === undefined ? null : keyText(key),
    isCut: isKeyCut,
  };
}
