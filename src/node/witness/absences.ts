/**
 * Checks whether the dead holders of shards without a primary are really gone. The meta leader may be
 * the only one that cannot hear them, so it restarts a shard empty only if every live node agrees.
 *
 * The check is a request for a promise of no length, which only the process with that boot id answers.
 */
import { hasFeature, replicaSet, type MapNode, type Push } from '../../model/index.ts';
import { adaptiveTimeouts, localLagUs, type Runtime } from '../../base/runtime/index.ts';
import { WitnessLink } from './witness-link.ts';

/** Most failovers are over before the first request. */
const ASKS_APART_US = 1_000_000;
/** Well within the shortest failover wait, so that a shard whose copies are gone is not delayed. */
const UNANSWERED_MIN = 6;

interface Watched {
  readonly node: MapNode;
  /** Requests since its last answer. A stall of this process adds no more than one. */
  unanswered: number;
  askedAtUs: number;
  link: WitnessLink | undefined;
}

type AbsencesRuntime = Pick<Runtime, 'clock' | 'network' | 'timers'>;

export class Absences {
  readonly #runtime: AbsencesRuntime;
  readonly #self: Pick<MapNode, 'id' | 'bootId'>;
  /** By boot id. */
  readonly #watched = new Map<string, Watched>();
  #mapEpoch = 0;

  constructor(runtime: AbsencesRuntime, self: Pick<MapNode, 'id' | 'bootId'>) {
    this.#runtime = runtime;
    this.#self = self;
  }

  mapChanged({ map, nodes, featureVersion = 0 }: Push<'map'>): void {
    this.#mapEpoch = map.epoch;
    const down = hasFeature(featureVersion, 'absenceReports')
      ? nodes.filter(({ id, state }) => state === 'down' && id !== this.#self.id)
      : [];
    const downIds = new Set(down.map(({ id }) => id));
    const lost = map.shards.filter(({ primary }) => primary === null || downIds.has(primary));
    const holders = new Set(lost.flatMap((shard) => [...replicaSet(shard), ...shard.learners]));
    this.#watch(down.filter(({ id }) => holders.has(id)));
  }

  /** To be called for each heartbeat. Repeats the requests that are due. */
  report(): { absent?: string[] } {
    if (this.#watched.size === 0) return {};
    const { clock, timers } = this.#runtime;
    const nowUs = clock.monotonicUs();
    const needed = UNANSWERED_MIN + adaptiveTimeouts(localLagUs(timers)).nodeUs / ASKS_APART_US;
    const absent: string[] = [];
    for (const [bootId, watched] of this.#watched) {
      if (watched.unanswered >= needed) absent.push(bootId);
      if (nowUs - watched.askedAtUs >= ASKS_APART_US) this.#ask(watched, nowUs);
    }
    return absent.length === 0 ? {} : { absent };
  }

  close(): void {
    this.#watch([]);
  }

  #watch(nodes: readonly MapNode[]): void {
    const wanted = new Set(nodes.map(({ bootId }) => bootId));
    for (const [bootId, { link }] of this.#watched) {
      if (wanted.has(bootId)) continue;
      this.#watched.delete(bootId);
      link?.end();
    }
    const nowUs = this.#runtime.clock.monotonicUs();
    for (const node of nodes) {
      if (this.#watched.has(node.bootId)) continue;
      this.#watched.set(node.bootId, { node, unanswered: 0, askedAtUs: nowUs, link: undefined });
    }
  }

  #ask(watched: Watched, nowUs: number): void {
    const { network } = this.#runtime;
    const { host, replicationPort: port, bootId } = watched.node;
    watched.askedAtUs = nowUs;
    watched.unanswered++;
    watched.link ??= new WitnessLink(network, { host, port }, bootId, {
      onPromise: () => (watched.unanswered = 0),
      onEnd: () => (watched.link = undefined),
    });
    const from = { node: this.#self.id, bootId: this.#self.bootId, mapEpoch: this.#mapEpoch };
    watched.link.ask({ ...from, leaseMs: 0, sentAtUs: Math.floor(nowUs) });
  }
}
