/** The interfaces that the cluster code needs from the rest of the node. */
import type { SavedShards } from '../../model/index.ts';
import type { Domain, Engine } from '../../engine/index.ts';
import type { Address, Connection, Runtime } from '../../base/runtime/index.ts';
import type { Command } from '../exec/command.ts';
import type { AtomicExecution } from '../exec/atomic-execution.ts';
import type { Interruptions } from '../exec/interruptions.ts';
import type { BlockedClients } from '../connection/blocked-clients.ts';
import type { Session } from '../connection/session.ts';
import type { Suspensions } from '../exec/suspensions.ts';
import type { ProxyHook } from '../proxy-hook.ts';
import type { ReportedHotKeys } from '../observability/reports/hot-key-reports.ts';
import type { WorkloadSample } from '../observability/hot-keys/workload-sample.ts';
import type { RequestTimes } from '../connection/request-times.ts';
import type { ProcessFacts } from '../process-facts.ts';
import type { FunctionLibraries } from '../scripts/function-libraries.ts';
import type { NodeSettings } from '../settings.ts';
import type { MeasuredNode } from '../observability/reports/own-measures.ts';
import type { CpuMeter } from '../tenants/cpu-meter.ts';
import type { WaitingTenant } from '../tenants/shedding.ts';
import type { SlowLog } from '../observability/slow-log.ts';
import type { WorkingNode } from '../observability/reports/work-reports.ts';
import type { AuthNode } from '../auth/auth.ts';

/** What replication needs from the node. */
export interface ReplicatingNode {
  readonly context: AtomicExecution;
  readonly engine: Engine;
  readonly turn: { afterReplies(callback: () => void): void; readonly isOverloaded: boolean };
  readonly suspensions: Pick<
    Suspensions,
    | 'isUsed'
    | 'uses'
    | 'mayChange'
    | 'keysAddedIn'
    | 'isHalfWritten'
    | 'domainsRead'
    | 'isRead'
    | 'finishReads'
    | 'handovers'
    | 'finishOn'
    | 'abort'
    | 'stop'
  >;
  beginBatch(): void;
  /** Called when replication has changed a key on this replica. */
  keyInvalidated(domain: Domain, bytes: Uint8Array, start: number, end: number): void;
}

export interface ClusterHost extends AuthNode, ReplicatingNode {
  readonly turn: ReplicatingNode['turn'] & {
    readonly cpu: CpuMeter;
    readonly isSkipped: boolean;
    skip(): void;
    waitingTenants(): Iterable<WaitingTenant>;
  };
  /** Undefined unless the node is a proxy. */
  readonly proxyHook: ProxyHook | undefined;
  /** Undefined without warm restarts. */
  readonly warmRestart:
    | {
        offer(): SavedShards | undefined;
        readonly isLoading: boolean;
        readonly isBlocking: boolean;
        readonly isSaveWanted: boolean;
        mapChanged(): void;
        whenLoaded(callback: () => void): void;
      }
    | undefined;
  readonly runtime: Runtime;
  readonly housekeeping: { wake(): void };
  readonly blocked: BlockedClients<Session>;
  readonly options: { readonly listen: Address };
  /** The cluster's config documents override some of these. */
  readonly settings: NodeSettings;
  readonly defaultDomain: Domain;
  readonly processFacts: () => ProcessFacts;
  readonly requestTimes: RequestTimes;
  readonly slowLog: WorkingNode['slowLog'] & Pick<SlowLog, 'takeDurations'>;
  readonly stats: WorkingNode['stats'] & MeasuredNode['stats'];
  readonly atomic: { readonly interruptions: Interruptions };
  readonly scripts: {
    forgetTenant(tenant: number): void;
    find(
      session: Session,
      sha: Uint8Array,
      start: number,
      end: number,
    ): { readonly body: Uint8Array } | undefined;
  };
  readonly functions: Pick<FunctionLibraries, 'report' | 'take'>;
  readonly table: { withContainers(): Command[] };
  readonly clients: AuthNode['clients'] & {
    accept(connection: Connection, endpoint: Pick<Session, 'isToReplica'>): void;
  };
  readonly tracking: AuthNode['tracking'] & {
    forgetAll(isMeant: (session: Session) => boolean): void;
  };
  readonly pubSub: AuthNode['pubSub'] & {
    endShardChannels(isServed: (slot: number, session: Session) => boolean): void;
  };
  readonly hotKeys: ReportedHotKeys & { readonly workload: WorkloadSample };
  /** To be called after a change to `settings`. */
  settingsChanged(): void;
  /** Logs a warning if unauthenticated clients have full access. */
  warnIfOpen(remedy: string): void;
}
