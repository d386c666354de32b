/**
 * A node without a cache: the real membership code over the real protocol. It holds leases and the
 * shard map, and reports its copies as caught up, so that the controller can fail over.
 */
import {
  nodeIdOfName,
  roleOf,
  EMPTY_SHARD_MAP,
  type HeartbeatCall,
  type NodeFacts,
  type NodeId,
  type Push,
  type ShardId,
  type ShardMap,
  type ReachedPosition,
} from '../../../model/index.ts';
import { Freezes } from '../../../node/cluster/freezes.ts';
import type { LeaseRules } from '../../../node/cluster/lease.ts';
import { MetaLink } from '../../../node/cluster/meta-link.ts';
import { Absences } from '../../../node/witness/absences.ts';
import {
  withContinuousClock,
  type Address,
  type Clock,
  type Runtime,
} from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';

const PORT = 7400;
const REPLICATION_PORT = 17_400;
const MEMORY_BYTES = 64 * 1024 * 1024;

export class SimNode {
  readonly id: NodeId;
  /** Includes suspended time, like a real node's clock. */
  readonly #clock: Clock;
  readonly #link: MetaLink;
  readonly #freezes = new Freezes();
  #map: ShardMap = EMPTY_SHARD_MAP;

  constructor(
    process: SimProcess,
    runtime: Runtime,
    addresses: readonly Address[],
    { rules, onFrozen }: { readonly rules: LeaseRules; readonly onFrozen: () => void },
  ) {
    const { name, zone } = process;
    this.id = nodeIdOfName(name);
    const continuous = withContinuousClock(runtime);
    this.#clock = continuous.clock;
    const facts: NodeFacts = {
      id: this.id,
      name,
      host: name,
      zone,
      machine: name,
      port: PORT,
      replicationPort: REPLICATION_PORT,
      weight: 1,
      memoryBytes: MEMORY_BYTES,
      bootId: Buffer.from(runtime.random.bytes(8)).toString('hex'),
      version: '0',
    };
    // No node of this world answers as a witness, so a dead one is always confirmed as absent.
    const absences = new Absences(continuous, facts);
    this.#link = new MetaLink(
      continuous,
      { addresses, facts, leaseRules: rules },
      {
        report: () => ({ ...this.#report(), ...absences.report() }),
        onMap: (push: Push<'map'>) => {
          this.#map = push.map;
          this.#freezes.mapChanged(push.map);
          absences.mapChanged(push);
        },
        onTenants: () => {},
        onConfig: () => {},
        onQuotas: () => {},
        onSeal: ({ shards }, answer) => answer(this.#positions(shards)),
        onFreeze: (push, answer) => {
          if (!this.#freezes.freeze(push, this.#map, this.id)) return;
          onFrozen();
          answer(this.#positions([push.shard]));
        },
        onThaw: (push) => {
          this.#freezes.thaw(push);
        },
        onThrottle: () => {},
        onLeased: () => {},
      },
    );
    this.#link.start();
  }

  get mapEpoch(): number {
    return this.#link.mapEpoch;
  }

  /** Whether the lease is valid now, by the node's own clock. */
  get hasLease(): boolean {
    return this.#link.lease.isHeld(this.#clock.monotonicUs());
  }

  /** The shards that it is the primary of in its own map, except those frozen for a move. */
  get primaryOf(): ShardId[] {
    return this.#map.shards
      .filter(({ id, primary }) => primary === this.id && this.#freezes.frozenBy(id) === undefined)
      .map(({ id }) => id);
  }

  #positions(shards: readonly ShardId[]): ReachedPosition[] {
    const asked = new Set(shards);
    return this.#map.shards
      .filter(({ id }) => asked.has(id))
      .map(({ id, epoch }) => ({ shard: id, epoch, offset: 0, lagMs: 0 }));
  }

  #report(): Pick<HeartbeatCall, 'shards' | 'tenants' | 'usedBytes' | 'memoryBytes'> {
    const shards = this.#map.shards.flatMap((shard): HeartbeatCall['shards'] => {
      const { id, epoch } = shard;
      const role = roleOf(shard, this.id);
      if (role === undefined) return [];
      const nothing = {
        lagBytes: 0,
        lagMs: 0,
        bytes: 0,
        items: 0,
        opsPerSecond: 0,
        writesPerSecond: 0,
      };
      const copied = { copiedBytes: 0, copyTotalBytes: 0, bytesAWrite: 0 };
      const frozenBy = this.#freezes.frozenBy(id);
      const freeze = frozenBy === undefined ? {} : { frozenBy };
      const report = { shard: id, epoch, offset: 0, role, isCaughtUp: true };
      return [{ ...report, ...nothing, ...copied, ...freeze }];
    });
    return { shards, tenants: [], usedBytes: 0, memoryBytes: MEMORY_BYTES };
  }
}
