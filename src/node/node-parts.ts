/**
 * A node's components, as commands and reports see them. `CacheNode` implements it. Components do
 * not depend on it: each declares a small host interface of its own.
 */
import type { Cluster } from './cluster/cluster.ts';
import type { CommandTable } from './exec/command-table.ts';
import type { CommandSpec } from './exec/command.ts';
import type { Databases } from './exec/numbered-databases.ts';
import type { LongReads } from './exec/long-reads.ts';
import type { Transactions } from './exec/transaction.ts';
import type { WorkingMemory } from './exec/working-memory.ts';
import type { AtomicExecution } from './exec/atomic-execution.ts';
import type { Suspensions } from './exec/suspensions.ts';
import type { NodeOptions, NodeRules } from './config.ts';
import type { BlockedClients } from './connection/blocked-clients.ts';
import type { ClientMemory } from './connection/client-memory.ts';
import type { Clients } from './connection/clients.ts';
import type { Pause } from './admission/pause.ts';
import type { Session } from './connection/session.ts';
import type { Turn } from './connection/turn.ts';
import type { Domain, Engine } from '../engine/index.ts';
import type { NodeId } from '../model/index.ts';
import type { Address, Runtime } from '../base/runtime/index.ts';
import type { StandaloneAuth } from './auth/standalone-auth.ts';
import type { ProxyHook } from './proxy-hook.ts';
import type { HotKeys } from './observability/hot-keys/hot-keys.ts';
import type { LatencyMonitor } from './observability/latency-monitor.ts';
import type { Monitors } from './observability/monitors.ts';
import type { RequestTimes } from './connection/request-times.ts';
import type { SlowLog } from './observability/slow-log.ts';
import type { NodeStats } from './stats/stats.ts';
import type { Traces } from './observability/traces.ts';
import type { ProcessFacts } from './process-facts.ts';
import type { FunctionLibraries } from './scripts/function-libraries.ts';
import type { Scripts } from './scripts/scripts.ts';
import type { NodeSettings } from './settings.ts';
import type { FillCoordinator } from './notifications/fill-coordinator.ts';
import type { PubSub } from './notifications/pub-sub.ts';
import type { Tracking } from './notifications/tracking.ts';
import type { WaitingClients } from './notifications/waiting-clients.ts';
import type { Watches } from './notifications/watches.ts';
import type { Call } from './exec/call.ts';
import type { Rest } from './exec/work.ts';

/** A row of the command table. */
export type NodeCommand = CommandSpec<NodeParts>;

export interface NodeParts {
  readonly runtime: Runtime;
  readonly options: NodeOptions;
  readonly rules: NodeRules;
  /** Call `settingsChanged` after a change. */
  readonly settings: NodeSettings;
  /** Those that the running request began with. */
  readonly requestSettings: NodeSettings;
  readonly nodeId: NodeId;
  readonly address: Address;
  /** Undefined if there is no TLS port. */
  readonly tlsAddress: Address | undefined;
  readonly processFacts: () => ProcessFacts;
  readonly startedAtUs: number;
  readonly startedAtWallMs: number;
  /** Memory in use at start-up, before any key was stored. */
  readonly startupBytes: number;
  /** The wall-clock time of the current batch. */
  readonly nowMs: number;
  /** Keys changed since the start. */
  changes: number;

  readonly engine: Engine;
  readonly defaultDomain: Domain;
  readonly databases: Databases;
  /** Undefined for a standalone node. */
  readonly cluster: Cluster | undefined;
  /** Unused in a cluster. */
  readonly standaloneAuth: StandaloneAuth;
  /** Undefined unless the node is a proxy. */
  readonly proxyHook: ProxyHook | undefined;
  /** Undefined without warm restarts. */
  readonly warmRestart:
    | {
        readonly keys: Readonly<Record<'loaded' | 'dropped', number>>;
        readonly isBlocking: boolean;
        isSaveWanted: boolean;
      }
    | undefined;

  readonly table: CommandTable;
  readonly atomic: AtomicExecution;
  readonly suspensions: Suspensions;
  readonly longReads: LongReads;
  readonly workingMemory: WorkingMemory;
  readonly transactions: Transactions;
  readonly scripts: Scripts;
  readonly functions: FunctionLibraries;

  readonly sessions: ReadonlyMap<number, Session>;
  readonly clients: Clients;
  readonly clientMemory: ClientMemory;
  readonly pause: Pause;
  readonly blocked: BlockedClients<Session>;
  readonly turn: Pick<Turn, 'afterReplies' | 'checkNext'>;

  readonly tracking: Tracking;
  readonly watches: Watches;
  readonly waiting: WaitingClients;
  readonly pubSub: PubSub;
  readonly fills: FillCoordinator;

  readonly stats: NodeStats;
  readonly slowLog: SlowLog;
  readonly latency: LatencyMonitor;
  readonly requestTimes: RequestTimes;
  readonly monitors: Monitors;
  readonly traces: Traces;
  readonly hotKeys: HotKeys;

  settingsChanged(): void;
  /** Whether a connection has to authenticate before it may do anything. */
  needsSecret(): boolean;
  /** Whether it is certain that no secret is required. */
  isOpenToAll(): boolean;
  /** Logs a connection in to a tenant if the secret is right. `done` gets the error, if any. */
  authenticate(
    session: Session,
    user: string,
    secret: Uint8Array,
    done: (problem: string | undefined) => void,
  ): void;
  /** Counts an error reply that was not sent through `Call.fail`. */
  countError(text: string): void;
  /** Reports a new value or TTL of the key in `bytes[start, end)`. `ref` is 0 for a deletion. */
  keyChanged(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    slot: number,
    ref: number,
    writer: Session | undefined,
  ): void;
}

export type MakeProxyHook = (node: NodeParts) => ProxyHook;

export type Handler = (call: Call, node: NodeParts) => Rest;
