/** What a meta peer is opened with. */
import type { LeaseTimes, Tenant } from '../model/index.ts';
import type { PeerObserver, PeerOptions, RaftLimits } from '../raft/index.ts';
import type { RpcOutcome, RpcSession } from '../rpc/index.ts';
import type { Address, ClientRuntime } from '../base/runtime/index.ts';
import type { ControllerRules } from './rules.ts';
import type { ConfiguredTokens } from './token-holders.ts';
import type { ExternalKeeping } from './external/index.ts';
import type { BootstrapRules } from './group/index.ts';
import type { AlertSink } from './objectives/index.ts';
import type { Destination } from './migration/index.ts';
import type { RaftStoreOptions } from './store/index.ts';
import type { MetaPeer } from './peer.ts';

/** Handles one RPC method. It must call `answer` exactly once, now or later. */
export type CallHandler = (
  body: unknown,
  answer: (outcome: RpcOutcome) => void,
  /** Undefined if the call did not arrive through the RPC port. */
  session: RpcSession | undefined,
) => void;

/** Handlers by method. They are called only while this peer leads. */
export type CallTable = ReadonlyMap<string, CallHandler>;

export interface MetaPeerOptions extends ConfiguredTokens {
  readonly name: string;
  /** The cachectl version, reported in the peer's identity. */
  readonly version?: string;
  /** Its zone and machine, if configured. Reported in its identity, for `sim capture`. */
  readonly location?: { readonly zone: string | undefined; readonly machine: string | undefined };
  /** The group's name. Connections and data from another group are refused. */
  readonly cluster: string;
  readonly listen: Address;
  /** The address advertised to peers, nodes and clients. Default: `listen`. */
  readonly address?: Address | undefined;
  /** The peers of a new group, including this one: see `group/bootstrap.ts`. */
  readonly bootstrap?: ReadonlyMap<string, Address> | undefined;
  /** This peer's own directory, relative to the disk's root. Undefined with an external store. */
  readonly directory: string | undefined;
  /** An external store that keeps the metadata instead of the peers' disks. */
  readonly external?: ExternalKeeping | undefined;
  /** Settings for the cluster, if this peer is the one that creates it. */
  readonly shardCount: number;
  readonly replicas: number;
  /** Eviction policy of the tenant `default`. */
  readonly policy?: Tenant['policy'];
  readonly initialNodes: number;
  /** How long the first shard map waits for `initialNodes`. */
  readonly initialNodesMs?: number;
  /** Feature version of a new cluster. Default: the newest. */
  readonly featureVersion?: number;
  /** Whether a new cluster serves other machines only once the tenant `default` has a secret. */
  readonly isGuarded?: boolean;
  /** Creates additional RPC handlers, once the peer is open. */
  readonly makeCalls?: (peer: MetaPeer) => CallTable;
  readonly times?: LeaseTimes;
  readonly raftLimits?: Partial<RaftLimits>;
  readonly raftStorage?: Pick<PeerOptions, 'snapshotEntries' | 'segmentBytesMax'>;
  readonly storeOptions?: Partial<RaftStoreOptions>;
  /** For tests, which replace single rules with mutants. */
  readonly rules?: Partial<ControllerRules>;
  readonly bootstrapRules?: Partial<BootstrapRules>;
  readonly observer?: PeerObserver;
  /** The network for reaching external stores. Default: the runtime's. */
  readonly storeNetwork?: ClientRuntime['network'] | undefined;
  /** Called after a migration. The peer no longer leads; call `bring`, then reopen it at `to`. */
  readonly onMoved?: (to: Destination) => void;
  /** Receives the leader's alerts about error budgets that burn too fast. */
  readonly alerts?: AlertSink | undefined;
  /** Called when the peer has stopped permanently, after a disk error or an internal failure. */
  readonly onFailure?: (error: Error) => void;
}
