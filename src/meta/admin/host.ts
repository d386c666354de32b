/** What the admin API needs of the meta peer that it runs in, beside the store. */
import type {
  CachectlError,
  CertificateDates,
  Epoch,
  LoadSample,
  ToldKey,
  NodeId,
  ObjectiveKind,
  PlannedMove,
} from '../../cluster/index.ts';
import type { Runtime } from '../../runtime/index.ts';
import type { ObjectiveStatus } from '../objectives/index.ts';
import type { NodeAccount } from '../controller/index.ts';
import type { Fleet } from '../fleet/index.ts';
import type { PeerGroup } from '../group/index.ts';
import type { Migration } from '../migration/index.ts';
import type { RaftCounts } from '../raft-counts.ts';
import type { MetadataStore } from '../store/index.ts';
import type { PeerView } from './views.ts';

export type Settled = (error: CachectlError | undefined) => void;

/** The newest feature version that each process supports, by name. Undefined: it has not answered. */
export type FeatureVersions = ReadonlyMap<string, number | undefined>;

/** A plan as it was last shown, so that the one which is carried out is the one that was seen. */
export interface ShownPlan {
  readonly epoch: Epoch;
  /** Text of the nodes and settings that it was made for: they may change without the epoch. */
  readonly surroundings: string;
  readonly moves: readonly PlannedMove[];
  readonly madeAtMs: number;
}

export interface AdminHost {
  /** The plan that this peer has shown last. */
  shownPlan: ShownPlan | undefined;
  readonly runtime: Pick<Runtime, 'clock' | 'crypto' | 'log' | 'random' | 'timers'>;
  readonly store: MetadataStore;
  readonly raftCounts: Pick<RaftCounts, 'recentSyncUs'>;
  /** What keeps the group of this peer from working as it should. */
  problem(): string | undefined;
  /** The nodes as they are now. */
  fleet(): Fleet;
  /** Undefined where this peer does not lead. */
  accountOf(node: NodeId): NodeAccount | undefined;
  /** How a tenant's objectives are met; undefined where this peer does not know yet. */
  objectivesOf(tenant: string): ReadonlyMap<ObjectiveKind, ObjectiveStatus> | undefined;
  /** That it uses most; none where this peer does not lead. */
  hotKeysOf(node: NodeId): readonly ToldKey[];
  /** The last minutes; none where this peer does not lead. */
  recentLoad(): readonly LoadSample[];
  /** The members of the group, as this peer knows them. */
  peers(): readonly PeerView[];
  /** The certificate of each member of the group, by name. Undefined: it has not reported. */
  peerCertificates(): ReadonlyMap<string, CertificateDates | undefined>;
  /** Asks every member of the group. */
  askFeatureVersions(done: (versions: FeatureVersions) => void): void;
  addPeer: PeerGroup['add'];
  removePeer(name: string, done: Settled): void;
  migrate: Migration['migrate'];
  /** @param to undefined: the one that is furthest */
  transferLeader(to: string | undefined, done: Settled): void;
}
