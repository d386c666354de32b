/** A primary's side of replication: the connections that its followers have opened. */
import type { NodeId, ShardId, ShardMap } from '../../model/index.ts';
import type { Address, Listener, ListenHandler, SystemError } from '../../base/runtime/index.ts';
import { PIECE_BYTES } from './copy-items.ts';
import type { HeldShard } from './held-shard.ts';
import type { ReplicationOptions, ReplicationRules } from './replication-options.ts';
import { WALK_BUCKETS } from './shard-records.ts';
import { SourceLink } from './source-link.ts';
import type { SourceHost } from './source-rules.ts';
import { Throttles } from './throttles.ts';

const BEHIND_BYTES = 256 * 1024;

export class SourceLinks {
  /** See `Replication.setLimitsLag`. */
  limitsLag = false;
  readonly #links = new Set<SourceLink>();
  readonly all: ReadonlySet<SourceLink> = this.#links;
  readonly #held: ReadonlyMap<ShardId, HeldShard>;
  readonly #throttles: Throttles;
  readonly #host: SourceHost;
  readonly #runtime: ReplicationOptions['runtime'];
  #listener: Listener | undefined;

  constructor(
    options: ReplicationOptions,
    rules: ReplicationRules,
    shards: ReadonlyMap<ShardId, HeldShard>,
    onAck: SourceHost['onAck'],
  ) {
    const { runtime, spaces, clusterId, nodeId, bytesOf } = options;
    this.#runtime = runtime;
    this.#held = shards;
    this.#throttles = new Throttles(runtime.clock);
    this.#host = {
      runtime,
      spaces,
      clusterId,
      nodeId,
      isCredential: options.isCredential,
      bytesOf,
      hasCollections: options.hasCollections,
      isHome: (shard) => {
        const held = shards.get(shard);
        return held !== undefined && options.areHome(held.slotFirst, held.slotLast);
      },
      walkBuckets: options.walkBuckets ?? WALK_BUCKETS,
      pieceBytes: options.pieceBytes ?? PIECE_BYTES,
      rules,
      held: (shard) => shards.get(shard),
      throttleOf: (shard) => this.#throttles.of(shard),
      isOverloaded: options.isOverloaded,
      limitsLag: () => this.limitsLag,
      isHalfWritten: (shard, domain) =>
        options.isHalfWritten?.(shard, domain) === true && rules.awaitsSuspended(),
      promise: options.promise ?? (() => false),
      standIn: options.standIn ?? (() => undefined),
      leadsAlone: () => options.hasLease() && !this.#isHandingOver(),
      onAck,
      onClose: (link) => this.#closed(link),
    };
  }

  /** Starts to accept followers; `done` gets the error if that fails. */
  listen(address: Address, done: (error: SystemError | undefined) => void): void {
    let isListening = false;
    const runtime = this.#runtime;
    const handler: ListenHandler = {
      onListening: (listener) => {
        isListening = true;
        this.#listener = listener;
        done(undefined);
      },
      onConnection: (connection) => {
        this.#links.add(new SourceLink(this.#host, connection));
      },
      onError: (error) => {
        if (!isListening) done(error);
        else runtime.log.write('error', `cannot accept followers: ${error.message}`);
      },
    };
    runtime.network.listen(address, handler, 'members');
  }

  /** The bound port, which the system chose if 0 was requested. */
  get port(): number {
    return this.#listener?.address.port ?? 0;
  }

  stop(done: () => void): void {
    for (const link of this.#links) link.close('this node is stopping');
    if (this.#listener === undefined) done();
    else this.#listener.close(done);
  }

  /** Whether a replica of this primary shard is answering, and has much to catch up on. */
  isReplicaCatchingUp(held: HeldShard): boolean {
    const isReplica = (node: NodeId | undefined): boolean =>
      node !== undefined &&
      held.replicas.includes(node) &&
      held.followers.get(node)?.isCaughtUp === true;
    return [...this.#links].some(
      (it) => isReplica(it.node) && it.isBehind(held, BEHIND_BYTES, false),
    );
  }

  get isSendingFullSync(): boolean {
    return [...this.#links].some(({ isWalking }) => isWalking);
  }

  /** Call when the set of one-shard namespaces may have changed. */
  namespacesChanged(): void {
    for (const link of this.#links) link.namespacesChanged();
  }

  /** Temporarily limits the rate of this shard's outgoing full syncs; undefined: no limit. */
  setThrottle(shard: ShardId, bytesPerSecond: number | undefined): void {
    this.#throttles.set(shard, this.#held.get(shard), bytesPerSecond);
    for (const link of this.#links) link.pump();
  }

  /** Stops sending the shard to any follower. */
  drop(held: HeldShard): void {
    for (const link of this.#links) link.drop(held.id);
  }

  /** Drops followers that the map no longer lists for their shard. */
  dropGoneFollowers(map: ShardMap): void {
    for (const shard of map.shards) {
      const held = this.#held.get(shard.id);
      if (held?.role !== 'primary') continue;
      for (const node of held.followers.keys()) {
        if (held.watchers.has(node)) continue;
        held.followers.delete(node);
        for (const link of this.#links) if (link.node === node) link.drop(held.id);
      }
    }
  }

  /** Another node may already be the primary of a frozen shard. */
  #isHandingOver(): boolean {
    for (const { isFrozen } of this.#held.values()) if (isFrozen) return true;
    return false;
  }

  #closed(link: SourceLink): void {
    this.#links.delete(link);
    const { node } = link;
    const others = [...this.#links].filter((other) => other.node === node);
    for (const other of others) other.reannounce();
    if (node === undefined || others.length > 0) return;
    for (const held of this.#held.values()) {
      const follower = held.followers.get(node);
      // A caught-up follower may reconnect and resume, so its acknowledgements still count.
      if (follower !== undefined && !follower.isCaughtUp) held.followers.delete(node);
    }
  }
}
