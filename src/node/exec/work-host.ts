/** What long work needs of its node. */
import type { OutputBuffer, Runtime } from '../../base/runtime/index.ts';
import type { BlockedClients, ClientMemory, Session, Turn } from '../connection/index.ts';
import type { HeldShard, Replication } from '../replication/index.ts';
import type { Tenants } from '../tenants/tenants.ts';
import type { Routing } from '../routing/routing.ts';
import type { NodeSettings } from '../settings.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import type { MemoryCheckHost } from './memory-check.ts';
import type { Databases } from './numbered-databases.ts';
import type { SlowRequest } from './slow-request.ts';
import type { Suspensions } from './suspensions.ts';
import type { TimeBudgetHost } from './time-budget.ts';
import type { QueuedRequest } from './transaction.ts';
import type { Rest, Work } from './work.ts';

export type WorkHost = MemoryCheckHost & TimeBudgetHost & OwnHost;

interface OwnHost {
  context: AtomicExecution;
  readonly atomic: AtomicExecution;
  readonly suspensions: Suspensions;
  readonly runtime: Runtime;
  readonly settings: NodeSettings;
  readonly out: OutputBuffer;
  readonly turn: Turn;
  readonly blocked: BlockedClients<Session>;
  readonly clientMemory: ClientMemory;
  readonly workingMemory: { weightFor(tenant: object | undefined): number };
  readonly databases: Databases;
  readonly proxyHook: unknown;
  /** Undefined: the node is standalone. */
  readonly cluster:
    | {
        readonly routing: Routing;
        readonly replication: Replication;
        readonly nowUs: number;
        readonly tenants: Pick<Tenants, 'wake'>;
        readonly limits: { awaitLateReplica(session: Session, held: HeldShard): void };
        hasLeader(): boolean;
      }
    | undefined;
  readonly rules: { locksNamespace(command: Command): boolean };
  readonly admission: { complete(call: Call, command: Command, replyStart: number): void };
  readonly tracking: {
    rememberAfter(call: Call, command: Command, work: Work, onWorkDone: () => void): Work;
    commandDone(session: Session): void;
    flushBroadcasts(): void;
  };
  readonly monitors: { readonly isUsed: boolean; executed(call: Call, command: Command): void };
  readonly waiting: {
    readonly isServing: boolean;
    unlocked(): void;
    serve(): void;
    endOverdue(): void;
  };
  readonly executor: {
    /** Executes a queued request. Returns its rest if the slice is over. */
    perform(call: Call, request: QueuedRequest): Rest;
    took(command: Command, durationUs: number, request: SlowRequest): void;
  };
  beginBatch(): void;
  countError(text: string): void;
  /** Releases all state of a disconnected client. */
  forget(session: Session): void;
}
