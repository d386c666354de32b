/**
 * Offers this node to another cluster that answers at its meta addresses, in case that was restored
 * from a snapshot of its own. It has its own connection, so nothing else is taken from that cluster
 * before it accepts.
 */
import {
  asEpoch,
  NO_WITNESSES,
  readKnown,
  rejoinAnswerSchema,
  shardsOf,
  type Epoch,
  type NodeFacts,
  type Push,
  type RejoinCall,
} from '../../model/index.ts';
import { RpcClient, type RpcOutcome } from '../../rpc/index.ts';
import type { Address, Runtime, Timer } from '../../base/runtime/index.ts';

export interface RejoinOptions {
  readonly addresses: readonly Address[];
  readonly token?: string | undefined;
  readonly facts: Pick<NodeFacts, 'id' | 'name' | 'bootId'>;
}

export interface RejoinHandler {
  known(): { readonly map: Push<'map'> | undefined; readonly namespaceNext: number };
  onRefused(cluster: string, why: string): void;
  onAccepted(cluster: string, firstEpoch: Epoch, leader: Address | undefined): void;
}

interface Offer {
  readonly own: string;
  readonly other: string;
  readonly client: RpcClient;
}

const CONNECT_TIMEOUT_MS = 500;
const CALL_TIMEOUT_MS = 2000;
const REPEAT_MS = 200;
/** The second is from a release that does not know the call. */
const REFUSALS: ReadonlySet<string> = new Set(['ERR_CACHECTL_CONFLICT', 'ERR_CACHECTL_NOT_FOUND']);

export class Rejoin {
  readonly #runtime: Runtime;
  readonly #options: RejoinOptions;
  readonly #handler: RejoinHandler;
  /** Kept after a refusal, so that the cluster is not asked again. */
  #offer: Offer | undefined;
  #timer: Timer | undefined;

  constructor(runtime: Runtime, options: RejoinOptions, handler: RejoinHandler) {
    this.#runtime = runtime;
    this.#options = options;
    this.#handler = handler;
  }

  /** @param learned the latest addresses of its own meta peers */
  offer(own: string, other: string, learned: readonly Address[]): void {
    if (this.#offer?.other === other) return;
    this.cancel();
    const client = new RpcClient(this.#runtime, {
      addresses: [...learned, ...this.#options.addresses],
      token: this.#options.token,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      isMeant: (cluster) => cluster === other,
    });
    this.#offer = { own, other, client };
    this.#call(this.#offer, false);
  }

  cancel(): void {
    const offer = this.#offer;
    this.#offer = undefined;
    this.#timer?.cancel();
    offer?.client.close();
  }

  #call(offer: Offer, withMap: boolean): void {
    const { id, name, bootId } = this.#options.facts;
    const { map, namespaceNext } = this.#handler.known();
    const call: RejoinCall = {
      id,
      name,
      bootId,
      namespaceNext,
      clusterId: offer.own,
      mapEpoch: map?.map.epoch ?? asEpoch(0),
      witnesses: map?.witnesses ?? NO_WITNESSES,
      shards: map === undefined ? [] : shardsOf(map.map, id).map((shard) => shard.id),
      ...(withMap ? { map } : {}),
    };
    offer.client.call('node.rejoin', call, CALL_TIMEOUT_MS, (outcome) => {
      if (offer === this.#offer) this.#answered(offer, outcome);
    });
  }

  #answered(offer: Offer, outcome: RpcOutcome): void {
    if (!outcome.ok && REFUSALS.has(outcome.error.code)) {
      offer.client.close();
      this.#handler.onRefused(offer.other, outcome.error.message);
      return;
    }
    const read = outcome.ok ? readKnown(rejoinAnswerSchema, outcome.body) : undefined;
    const answer = read?.success === true ? read.data : undefined;
    if (answer?.step === 'join') {
      const leader = offer.client.learned.at(0);
      this.cancel();
      this.#handler.onAccepted(offer.other, answer.firstEpoch, leader);
      return;
    }
    const withMap = answer?.step === 'send-map';
    this.#timer = this.#runtime.timers.after(REPEAT_MS, () => this.#call(offer, withMap));
  }
}
