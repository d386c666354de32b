/**
 * Whether this node still hears of all changes to what its clients have read. Pure.
 *
 * Clients that cache on their side go on with a value until they are told that it has changed. A node
 * tells them of what it changes itself, and of what it hears as a replica. Once it hears no more, since
 * a shard has left it, its lease has run out or its copy falls behind, another node may change the key,
 * and nobody would tell them: so they are to forget what they know when that begins.
 */
import { roleOf, type Epoch, type NodeId, type Shard, type ShardId } from '../../cluster/index.ts';

/** What a node hears of a shard; less by less. */
const EARSHOT = Object.freeze({
  /** Nothing, or too late. */
  none: 0,
  /** What its primary tells, or told a moment ago. */
  copy: 1,
  /** All, before anybody. */
  primary: 2,
});

/** Clients that may know old values. Readers of copies are those that have asked for them. */
type Misled = 'all' | 'replica readers' | 'nobody';

export const isAmong = (
  misled: Misled,
  client: { isToReplica: boolean; readonlyMode: boolean },
): boolean => misled === 'all' || client.isToReplica || client.readonlyMode;

/** What bears on the answer. */
export interface Hearing {
  readonly self: NodeId;
  isOpenAt(nowUs: number): boolean;
  /** On the monotonic clock: when the lease ends, or has ended. */
  leaseUntilUs(): number;
  /** How long ago a copy last had all that its primary had. */
  lagMsOf(shard: ShardId): number;
  /** How far behind a copy may be that answers reads. */
  readonly staleMsMax: number;
}

export class Earshot {
  readonly #hearing: Hearing;
  /** By shard: what it was when it was last looked at, and its epoch. */
  #known = new Map<ShardId, { readonly earshot: number; readonly epoch: Epoch }>();
  /** Those of the map that was looked at last, and of these the ones that the node has a part in. */
  #shards: readonly Shard[] = [];
  #own: readonly Shard[] = [];

  constructor(hearing: Hearing) {
    this.#hearing = hearing;
  }

  /** To be called with each map, and soon after whatever else may change the answer. */
  look(shards: readonly Shard[], nowUs: number): Misled {
    const isOpen = this.#hearing.isOpenAt(nowUs);
    let misled: Misled = 'nobody';
    // All others stay out of earshot until there is another map.
    const isSame = shards === this.#shards;
    if (!isSame) {
      const { self } = this.#hearing;
      this.#shards = shards;
      this.#own = shards.filter((shard) => roleOf(shard, self) !== undefined);
    }
    const looked = isSame ? this.#own : shards;
    for (const shard of looked) {
      const { id, epoch } = shard;
      const earshot = this.#earshotOf(shard, isOpen, nowUs);
      const before = this.#known.get(id);
      if (before?.earshot === earshot && before.epoch === epoch) continue;
      this.#known.set(id, { earshot, epoch });
      if (before === undefined) continue;
      // In another epoch the shard may have been another node's meanwhile.
      const wasPrimary = before.earshot === EARSHOT.primary;
      if (wasPrimary) misled = 'all';
      else if (earshot < before.earshot && misled === 'nobody') misled = 'replica readers';
    }
    return misled;
  }
  #earshotOf(shard: Shard, isOpen: boolean, nowUs: number): number {
    const { self, staleMsMax } = this.#hearing;
    const role = roleOf(shard, self);
    if (role === 'primary' && isOpen) return EARSHOT.primary;
    if (role !== 'primary' && role !== 'replica') return EARSHOT.none;
    return this.staleMs(shard.id, role, nowUs) <= staleMsMax ? EARSHOT.copy : EARSHOT.none;
  }

  /** A replica knows how far it is behind; a primary without lease, since when it has none. */
  staleMs(shard: ShardId, role: 'primary' | 'replica', nowUs: number): number {
    if (role === 'replica') return this.#hearing.lagMsOf(shard);
    return Math.max(0, (nowUs - this.#hearing.leaseUntilUs()) / 1000);
  }
}
