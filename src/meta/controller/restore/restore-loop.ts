/**
 * Collects the offers of the old cluster's nodes, stores the newest map that any of them has, and
 * completes the restore once every node of that map has offered to rejoin, has restarted, or was
 * removed. Until then it is the only loop that runs.
 */
import {
  CachectlError,
  heldMs,
  isProxy,
  LEASE_RANGE_MS,
  LEASE_TIMES,
  METADATA_KEYS,
  plural,
  roleOf,
  withLease,
  type NodeId,
  type RejoinAnswer,
  type RejoinCall,
  type RestoreRecord,
} from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { ClusterState, Fleet, Leases } from '../../fleet/index.ts';
import { adoptMap, complete, isBootOf } from './adoption.ts';

/** The old leader's last lease has expired by then, whatever its length was. */
const OLD_LEASES_US = heldMs(withLease(LEASE_TIMES, LEASE_RANGE_MS.max)) * 1000;
/** A node that stops calling may have found its old leader again. */
const CALL_VALID_US = 2_000_000;

export class RestoreLoop implements ControllerLoop {
  readonly name = 'restore';
  readonly #state: ClusterState;
  readonly #leases: Pick<Leases, 'registered'>;
  readonly #electedAtUs: number;
  readonly #offers = new Map<NodeId, RejoinCall>();
  /** When a process with this name last offered to rejoin, or tried to register. */
  readonly #calledAtUs = new Map<NodeId, number>();
  /** The offer with the newest map, until that is stored. */
  #newest: RejoinCall | undefined;
  /** Nodes that were told to join, until the copies that they drop are in the audit log. */
  #joining: RejoinCall[] = [];
  /** The last attempt to log those drops. It succeeded if the record's revision has changed. */
  #logging = { count: 0, revision: 0 };

  constructor(state: ClusterState, leases: Pick<Leases, 'registered'>, electedAtUs: number) {
    this.#state = state;
    this.#leases = leases;
    this.#electedAtUs = electedAtUs;
  }

  offered(call: RejoinCall, nowUs: number): RejoinAnswer | CachectlError {
    const { restore, nodes } = this.#state;
    if (restore?.from !== call.clusterId) return refusal('it was not restored from that cluster');
    const { firstEpoch, firstNamespace } = restore;
    if (call.mapEpoch >= firstEpoch || call.namespaceNext > firstNamespace) {
      return refusal('the snapshot is too old');
    }
    if (restore.pending === undefined) {
      this.#joining.push({ ...call, map: undefined });
      return { step: 'join', firstEpoch };
    }
    this.#offers.set(call.id, { ...call, map: undefined });
    this.#calledAtUs.set(call.id, nowUs);
    const record = nodes.get(call.id);
    if (record !== undefined && record.state !== 'down' && isBootOf(record.bootId, call)) {
      this.#leases.registered(call.id, record.bootId, nowUs, record.host);
    }
    const isWanted = this.#isNewer(call, this.#newest);
    if (isWanted && call.map !== undefined) this.#newest = call;
    return { step: isWanted && call.map === undefined ? 'send-map' : 'wait', firstEpoch };
  }

  /** A new process has this name, which proves that the old one has ended. */
  restarted(node: NodeId, nowUs: number): void {
    if (!this.#state.isRestoring) return;
    this.#offers.delete(node);
    this.#calledAtUs.set(node, nowUs);
  }

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { restore } = this.#state;
    if (restore?.pending === undefined) return this.#logDrops(restore, wallMs);
    const { pending, ...done } = restore;
    const change = new Change(this.#state, wallMs);
    change.dependsOn(METADATA_KEYS.restore);
    const put = (record: RestoreRecord): LoopStep => {
      change.put(METADATA_KEYS.restore, record);
      return { commit: change };
    };
    if (this.#newest?.map !== undefined && this.#isNewer(this.#newest)) {
      adoptMap(change, this.#state, this.#newest.map, wallMs);
      return put({ ...done, pending: { ...pending, mapEpoch: this.#newest.mapEpoch } });
    }
    this.#newest = undefined;
    for (const [node, atUs] of this.#calledAtUs) {
      if (nowUs < atUs + CALL_VALID_US) continue;
      this.#calledAtUs.delete(node);
      this.#offers.delete(node);
    }
    const missing = this.#missing();
    if (missing.join() !== pending.missing.join()) {
      return put({ ...done, pending: { ...pending, missing } });
    }
    const isNewest = ![...this.#offers.values()].some((offer) => this.#isNewer(offer));
    if (missing.length > 0 || !isNewest || nowUs < this.#electedAtUs + OLD_LEASES_US)
      return NO_STEP;
    complete(change, fleet, this.#offers, wallMs);
    change.event({
      operation: 'cluster.restore',
      subject: `cluster ${this.#state.settings?.id ?? ''}`,
      message: `from cluster ${restore.from}; running nodes and proxies that rejoin: ${this.#offers.size}`,
    });
    return put(done);
  }

  /** Whether the caller's map is newer than the stored one, and than that of `other`. */
  #isNewer({ mapEpoch, witnesses }: RejoinCall, other?: RejoinCall): boolean {
    const isAfter = (epoch: number, version: number): boolean =>
      mapEpoch > epoch || (mapEpoch === epoch && witnesses.version > version);
    const stored = this.#state.restore?.pending?.mapEpoch ?? Infinity;
    return (
      isAfter(stored, this.#state.witnesses.current.version) &&
      (other === undefined || isAfter(other.mapEpoch, other.witnesses.version))
    );
  }

  /**
   * The nodes still awaited. A dead node that is primary of no shard was fenced, and is skipped.
   */
  #missing(): string[] {
    const { nodes, map } = this.#state;
    const primaries = new Set(map.shards.map(({ primary }) => primary));
    return [...nodes.values()]
      .filter((node) => !isProxy(node) && !this.#calledAtUs.has(node.id))
      .filter(({ id, state }) => state !== 'down' || primaries.has(id))
      .map(({ name }) => name)
      .sort();
  }

  #logDrops(restore: RestoreRecord | undefined, wallMs: number): LoopStep {
    if (this.#joining.length === 0) return NO_STEP;
    const revision = this.#state.revisionOf(METADATA_KEYS.restore);
    if (revision !== this.#logging.revision) this.#joining.splice(0, this.#logging.count);
    const { shards } = this.#state.map;
    const change = new Change(this.#state, wallMs);
    for (const { id, name, shards: held } of this.#joining) {
      const dropped = held.filter(
        (shard) => shard >= shards.length || roleOf(shards[shard], id) === undefined,
      );
      if (dropped.length === 0) continue;
      const message = `drops ${plural(dropped.length, 'shard')} that the restored map does not give it: ${dropped.join(', ')}`;
      change.event({ operation: 'node.rejoin', subject: `node ${name}`, message });
    }
    if (change.isEmpty) this.#joining = [];
    this.#logging = { count: this.#joining.length, revision };
    if (change.isEmpty) return NO_STEP;
    change.put(METADATA_KEYS.restore, restore);
    return { commit: change };
  }
}

function refusal(message: string): CachectlError {
  return new CachectlError('ERR_CACHECTL_CONFLICT', message);
}
