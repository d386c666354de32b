/**
 * Collects promises from the witnesses while the meta leader does not answer. Like the leader's
 * lease, a promise counts from when it was requested. While the leader answers, nothing is sent.
 */
import { NO_WITNESSES, type MapNode, type Push, type WitnessSet } from '../../model/index.ts';
import { invariant, type Runtime } from '../../base/runtime/index.ts';
import { Absences } from './absences.ts';
import type { WitnessRules } from './rules.ts';
import { WitnessLink } from './witness-link.ts';

export interface PromisesHost {
  readonly runtime: Pick<Runtime, 'clock' | 'network' | 'timers'>;
  readonly rules: WitnessRules;
  readonly self: Pick<MapNode, 'id' | 'bootId'>;
  /** Enough witnesses have promised: the node may serve until then. */
  onPromised(untilUs: number): void;
}

/** Rate limit: every failed attempt to reach a meta peer triggers a request. */
const ASKS_APART_US = 100_000;

export class Promises {
  readonly absences: Absences;
  readonly #host: PromisesHost;
  #set: WitnessSet = NO_WITNESSES;
  #mapEpoch = 0;
  #mayAsk = false;
  #lastAskedAtUs = -Infinity;
  /** The other witnesses that the map still lists, by boot id. */
  #others: ReadonlyMap<string, MapNode> = new Map();
  readonly #links = new Map<string, WitnessLink>();
  /** The expiry of each witness's last promise, by boot id. */
  readonly #untilUs = new Map<string, number>();
  /** The expiry that each unexpired request would earn, by its send time. */
  readonly #askedUntilUs = new Map<number, number>();

  constructor(host: PromisesHost) {
    this.#host = host;
    this.absences = new Absences(host.runtime, host.self);
  }

  /** The map, its nodes and its witnesses must be of one revision of the metadata. */
  mapChanged(push: Push<'map'>): void {
    const { map, nodes, witnesses = NO_WITNESSES } = push;
    this.absences.mapChanged(push);
    const { self, rules } = this.#host;
    const members = new Set(witnesses.members.map(({ bootId }) => bootId));
    const others = nodes.filter(({ id, bootId }) => members.has(bootId) && id !== self.id);
    this.#set = witnesses;
    this.#mapEpoch = map.epoch;
    this.#others = new Map(others.map((node) => [node.bootId, node]));
    const own = nodes.find(({ id }) => id === self.id);
    this.#mayAsk = members.size > 0 && rules.mayAsk(own, self.bootId);
    for (const [bootId, link] of this.#links) if (!members.has(bootId)) link.end();
    for (const bootId of this.#untilUs.keys()) {
      if (!members.has(bootId)) this.#untilUs.delete(bootId);
    }
  }

  /** To be called whenever the leader is late or its connection is lost. */
  ask(leaseMs: number): void {
    if (!this.#mayAsk) return;
    const { runtime, self } = this.#host;
    const sentAtUs = Math.floor(runtime.clock.monotonicUs());
    if (sentAtUs < this.#lastAskedAtUs + ASKS_APART_US) return;
    this.#lastAskedAtUs = sentAtUs;
    for (const [askedAtUs, untilUs] of this.#askedUntilUs) {
      if (untilUs <= sentAtUs) this.#askedUntilUs.delete(askedAtUs);
    }
    this.#askedUntilUs.set(sentAtUs, sentAtUs + leaseMs * 1000);
    const request = {
      node: self.id,
      bootId: self.bootId,
      mapEpoch: this.#mapEpoch,
      leaseMs,
      sentAtUs,
    };
    for (const witness of this.#others.values()) this.#linkTo(witness).ask(request);
    this.#promised(self.bootId, sentAtUs);
  }

  close(): void {
    this.#mayAsk = false;
    this.absences.close();
    for (const link of this.#links.values()) link.end();
  }

  #promised(witness: string, sentAtUs: number): void {
    const untilUs = this.#askedUntilUs.get(sentAtUs);
    if (untilUs === undefined) return;
    this.#untilUs.set(witness, Math.max(untilUs, this.#untilUs.get(witness) ?? 0));
    const { members } = this.#set;
    const isWitness = members.some(({ bootId }) => bootId === witness);
    invariant(isWitness || witness === this.#host.self.bootId, 'a former witness gives a promise');
    const needed = this.#host.rules.promisesNeeded(members.length);
    invariant(needed > 0, 'a lease is renewed without any promise');
    const latestFirst = members
      .map(({ bootId }) => this.#untilUs.get(bootId) ?? 0)
      .sort((one, other) => other - one);
    const quorumUntilUs = latestFirst.at(needed - 1) ?? 0;
    if (quorumUntilUs > 0) this.#host.onPromised(quorumUntilUs);
  }

  #linkTo({ bootId, host, replicationPort: port }: MapNode): WitnessLink {
    let link = this.#links.get(bootId);
    if (link === undefined) {
      link = new WitnessLink(this.#host.runtime.network, { host, port }, bootId, {
        onPromise: (sentAtUs) => this.#promised(bootId, sentAtUs),
        onEnd: () => void this.#links.delete(bootId),
      });
      this.#links.set(bootId, link);
    }
    return link;
  }
}
