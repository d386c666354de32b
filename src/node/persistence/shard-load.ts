/**
 * Loads the saved shards of a node in a cluster. The node offers them when it registers, and its
 * first shard map says which of them continue. It sends heartbeats during the load, but serves no
 * client, and no replica can follow those shards.
 */
import { savedEpochOf, type SavedShards } from '../../model/index.ts';
import type { Engine } from '../../engine/index.ts';
import { invariant, type Runtime, type SystemError } from '../../base/runtime/index.ts';
import type { Cluster } from '../cluster/index.ts';
import type { HeldShard } from '../replication/index.ts';
import { slotIn } from '../slots.ts';
import type { DataFileReader } from './data-file.ts';
import type { Head } from './file-format.ts';
import { RecordLoader } from './record-loader.ts';
import type { WarmRestartRules } from './rules.ts';

const POLL_MS = 10;
const LIVED_ON = 'have had another primary, or have restarted, since the save';

export interface ShardLoadHost {
  readonly node: { readonly engine: Engine; readonly runtime: Runtime };
  readonly cluster: Cluster;
  readonly rules: WarmRestartRules;
  readonly head: Head;
  /** Why the data is now too old, or undefined if it is not. */
  faultOfAge(): string | undefined;
  /** None of the data is used. */
  onDiscarded(reason: string): void;
  /** @param dropped counts of keys, by the reason */
  onLoaded(keys: number, dropped: ReadonlyMap<string, number>): void;
}

export class ShardLoad {
  readonly #host: ShardLoadHost;
  readonly #saved: SavedShards;
  readonly #reader: DataFileReader;
  #phase: 'offered' | 'loading' | 'over' = 'offered';

  constructor(host: ShardLoadHost, saved: SavedShards, reader: DataFileReader) {
    this.#host = host;
    this.#saved = saved;
    this.#reader = reader;
  }

  get phase(): 'offered' | 'loading' | 'over' {
    return this.#phase;
  }

  /** For the registration. */
  get offer(): SavedShards | undefined {
    const isUsable = this.#phase === 'offered' && this.#host.faultOfAge() === undefined;
    return isUsable ? this.#saved : undefined;
  }

  /** To be called with each shard map, once replication has applied it. */
  mapChanged(): void {
    if (this.#phase !== 'offered') return;
    const { cluster, rules } = this.#host;
    const { clusterId } = this.#saved;
    const resumed = cluster.routing.map.shards.flatMap((shard) => {
      const held = cluster.replication.held(shard.id);
      const epoch = held && savedEpochOf(this.#saved, shard);
      const isResumed = epoch !== undefined && rules.isResumed(shard, cluster.self, epoch);
      return (isResumed ? held : undefined) ?? [];
    });
    const fault =
      clusterId === cluster.clusterId
        ? (this.#host.faultOfAge() ?? (resumed.length > 0 ? undefined : `its shards ${LIVED_ON}`))
        : `it was saved in cluster ${clusterId}, and this is cluster ${cluster.clusterId}`;
    if (fault !== undefined) {
      this.#phase = 'over';
      this.#host.onDiscarded(fault);
      return;
    }
    this.#phase = 'loading';
    for (const held of resumed) held.isLoading = true;
    this.#whenCleared(resumed, () => this.#load(resumed));
  }

  /** A shard that starts without replicas is cleared first, which would remove loaded data. */
  #whenCleared(shards: readonly HeldShard[], go: () => void): void {
    const { cluster, node } = this.#host;
    const isClearing = shards.some(
      (held) => cluster.replication.held(held.id) === held && held.isClearing,
    );
    if (cluster.hasTenants && !isClearing) go();
    else node.runtime.timers.after(POLL_MS, () => this.#whenCleared(shards, go));
  }

  #load(shards: readonly HeldShard[]): void {
    const { cluster, node, head } = this.#host;
    const { replication, tenants } = cluster;
    invariant(this.#phase === 'loading', 'saved shards are loaded while clients are served');
    const loader = new RecordLoader({
      engine: node.engine,
      // The node's shares of the quotas are not known yet.
      asCopies: true,
      domainOf: (space) => tenants.numbered(space),
      // The node may lose a shard during the load.
      isWanted: (domain, bytes, start, end) =>
        replication.ofSlot(slotIn(domain, bytes, start, end))?.isLoading === true,
    });
    if (node.engine.memoryBytes >= head.memoryBytes) loader.prepare(head);
    const take = (payload: Uint8Array): SystemError | undefined => loader.load(payload);
    this.#reader.readRest(take, (error) => {
      loader.finish();
      const loaded = shards.filter((held) => held.isLoading);
      for (const held of loaded) replication.endLoad(held, error === undefined);
      this.#whenCleared(loaded, () => this.#end(loader, error));
    });
  }

  #end({ loaded, unwanted, withoutRoom }: RecordLoader, error: SystemError | undefined): void {
    this.#phase = 'over';
    const dropped = new Map([
      [`their shards ${LIVED_ON}`, unwanted],
      ['they do not fit in --memory', withoutRoom],
    ]);
    if (error === undefined) this.#host.onLoaded(loaded, dropped);
    else this.#host.onDiscarded(error.message);
    this.#host.cluster.shardsLoaded();
  }
}
