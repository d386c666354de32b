/**
 * Keeps the map fresh: which node serves which slot. Any node can tell.
 *
 * - A node that redirects tells of one slot; the whole map is read behind it, at most once a second.
 * - The map is also read when a node is lost, does not answer in time, or says that it serves nothing
 *   now: then four times a second, since a failover takes about one, and from others first, since a
 *   node that is cut off from its cluster knows the old map only.
 * - However many calls fail, one refresh is under way. It asks one more node whenever those asked keep
 *   silent.
 */
import { CachectlError } from '../../cluster/errors.ts';
import { TIMING } from '../../cluster/timing.ts';
import { type Reply, ReplyError } from '../../resp/index.ts';
import type { Address, ClientRuntime, Timer } from '../../runtime/index.ts';
import type { RouterSettings } from '../options.ts';
import { errorOf, nameOf } from './node-errors.ts';
import type { Topology } from './topology.ts';

const GAP_MS = 1_000;
const GAP_TROUBLE_MS = TIMING.mapAgainMs;
/** A node that gave trouble is asked for the map only after all others, for this long. */
const DOUBT_US = 5_000_000;
/** A node that has not told the map after this is not waited for: the next is asked as well. */
const SILENCE_MS = 50;
/** How often seeds are asked while none has a map: a cluster starts, or a node is restarted. */
const OPEN_RETRY_MS = 100;

/** Why a node has told no map. */
interface MapTrouble {
  readonly error: CachectlError;
  /** It is there, and may have one soon. */
  readonly hasNoMapYet: boolean;
}

export interface MapRefreshHost {
  /** Sends a node what no caller waits for. */
  ask(
    node: Address,
    args: readonly string[],
    onReply: (reply: Reply) => void,
    onError: (error: CachectlError) => void,
  ): void;
  /** The topology has the nodes of a new map; `hasChanged`: a slot has another owner than before. */
  onMap(hasChanged: boolean): void;
}

type Settings = Pick<RouterSettings, 'seeds' | 'connectTimeoutMs' | 'isOptional' | 'awaitsSeeds'>;

export class MapRefresh {
  readonly #runtime: ClientRuntime;
  readonly #settings: Settings;
  readonly #topology: Topology;
  readonly #host: MapRefreshHost;
  #timer: Timer | undefined;
  #dueUs = Infinity;
  #isRefreshing = false;
  #refreshedUs = -Infinity;
  #isClosed = false;
  /** When nodes last gave trouble. */
  readonly #doubtedUs = new Map<string, number>();

  constructor(
    runtime: ClientRuntime,
    settings: Settings,
    topology: Topology,
    host: MapRefreshHost,
  ) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#topology = topology;
    this.#host = host;
  }

  /**
   * Learns the map from the seed that answers first. Seeds that have none yet are asked again until the
   * connect timeout, and so are those that are not reached, where the client awaits them. If the cache is
   * optional, the calls that come ask them again.
   */
  open(done: (error: CachectlError | undefined) => void): void {
    const { connectTimeoutMs, isOptional = false, awaitsSeeds = false } = this.#settings;
    const lastTryUs = this.#nowUs() + (connectTimeoutMs - OPEN_RETRY_MS) * 1000;
    const ask = (): void => {
      this.#askSeeds((trouble) => {
        const mayComeSoon =
          trouble?.hasNoMapYet === true ||
          (awaitsSeeds && !isOptional && trouble?.error.code === 'ERR_CACHECTL_CONNECT');
        if (mayComeSoon && this.#nowUs() <= lastTryUs) {
          this.#runtime.timers.after(OPEN_RETRY_MS, ask);
          return;
        }
        // Who lets nobody in will not do so later.
        const isOpen = isOptional && trouble?.error.code !== 'ERR_CACHECTL_AUTH';
        if (isOpen && trouble !== undefined) this.soonAfterTrouble();
        done(isOpen ? undefined : trouble?.error);
      });
    };
    ask();
  }

  /** The map may be old. */
  soon(): void {
    this.#schedule(GAP_MS);
  }

  /** The map is old, or somebody is about to take over. */
  soonAfterTrouble(): void {
    this.#schedule(GAP_TROUBLE_MS);
  }

  /** A node gave trouble, and may be cut off from its cluster. */
  doubt(node: Address): void {
    this.#doubtedUs.set(nameOf(node), this.#nowUs());
    this.soonAfterTrouble();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #askSeeds(done: (trouble: MapTrouble | undefined) => void): void {
    const { seeds } = this.#settings;
    const troubles: MapTrouble[] = [];
    let isOpen = false;
    for (const seed of seeds) {
      this.#askForMap(
        seed,
        () => !isOpen,
        (trouble) => {
          if (isOpen) return;
          if (trouble === undefined) {
            isOpen = true;
            done(undefined);
            return;
          }
          troubles.push(trouble);
          if (troubles.length === seeds.length) done(troubleOfAll(troubles));
        },
      );
    }
  }

  #schedule(gapMs: number): void {
    if (this.#isClosed || this.#isRefreshing) return;
    const nowUs = this.#nowUs();
    const dueUs = Math.max(nowUs, this.#refreshedUs + gapMs * 1000);
    if (this.#dueUs <= dueUs) return;
    this.#timer?.cancel();
    this.#dueUs = dueUs;
    this.#timer = this.#runtime.timers.after(Math.ceil((dueUs - nowUs) / 1000), () => {
      this.#dueUs = Infinity;
      this.#isRefreshing = true;
      this.#refreshFrom(this.#inOrderOfTrust());
    });
  }

  /**
   * Nodes that gave no trouble first. Every other one is a seed, as long as there are some: where
   * all nodes of the map are gone, one of the next to be asked knows the new ones.
   */
  #inOrderOfTrust(): Address[] {
    const doubtedSinceUs = this.#nowUs() - DOUBT_US;
    for (const [name, atUs] of this.#doubtedUs) {
      if (atUs < doubtedSinceUs) this.#doubtedUs.delete(name);
    }
    const isDoubted = (node: Address): boolean => this.#doubtedUs.has(nameOf(node));
    const nodes = this.#inRandomOrder(this.#topology.nodes);
    const seeds = this.#inRandomOrder(this.#settings.seeds);
    const mixed = new Map<string, Address>();
    for (let at = 0; at < Math.max(nodes.length, seeds.length); at++) {
      for (const list of [nodes, seeds]) {
        if (at < list.length && !mixed.has(nameOf(list[at]))) mixed.set(nameOf(list[at]), list[at]);
      }
    }
    const all = [...mixed.values()];
    return [...all.filter((node) => !isDoubted(node)), ...all.filter(isDoubted)];
  }

  #inRandomOrder(nodes: readonly Address[]): Address[] {
    return nodes
      .map((node) => ({ node, rank: this.#runtime.random.uint32() }))
      .sort((one, other) => one.rank - other.rank)
      .map(({ node }) => node);
  }

  /** Asks one node after the other, the next one early where there is no answer, until one tells. */
  #refreshFrom(nodes: readonly Address[]): void {
    let asked = 0;
    let failed = 0;
    let isOver = false;
    let silence: Timer | undefined;
    const end = (): void => {
      isOver = true;
      silence?.cancel();
      this.#isRefreshing = false;
      this.#refreshedUs = this.#nowUs();
    };
    const askNext = (): void => {
      silence?.cancel();
      if (this.#isClosed || asked === nodes.length) return;
      const node = nodes[asked++];
      silence = this.#runtime.timers.after(SILENCE_MS, askNext);
      this.#askForMap(
        node,
        () => !isOver,
        (trouble) => {
          if (isOver) return;
          if (trouble === undefined || ++failed === nodes.length) end();
          else askNext();
        },
      );
    };
    askNext();
  }

  /** @param isWanted asked when the map comes: others may have told it in the meantime */
  #askForMap(
    node: Address,
    isWanted: () => boolean,
    done: (trouble: MapTrouble | undefined) => void,
  ): void {
    const onReply = (reply: Reply): void => {
      if (reply instanceof ReplyError && !speaksOfNoCluster(reply)) {
        done({ error: errorOf(reply, node), hasNoMapYet: reply.code === 'CLUSTERDOWN' });
      } else if (isWanted() && !this.#learn(reply, node)) {
        done({ error: noMap(node), hasNoMapYet: Array.isArray(reply) && reply.length === 0 });
      } else {
        done(undefined);
      }
    };
    const onError = (error: CachectlError): void => done({ error, hasNoMapYet: false });
    this.#host.ask(node, ['CLUSTER', 'SLOTS'], onReply, onError);
  }

  #learn(reply: Reply, asked: Address): boolean {
    const hasChanged =
      reply instanceof ReplyError
        ? this.#topology.setAlone(asked)
        : this.#topology.setSlots(reply, asked);
    if (hasChanged === undefined) return false;
    this.#host.onMap(hasChanged);
    return true;
  }

  #nowUs(): number {
    return this.#runtime.clock.monotonicUs();
  }
}

/** Names each seed. The kind is that of the one which came furthest: it was there, or let nobody in. */
function troubleOfAll(troubles: readonly MapTrouble[]): MapTrouble {
  const furthest =
    troubles.find(({ hasNoMapYet }) => hasNoMapYet) ??
    troubles.find(({ error }) => error.code === 'ERR_CACHECTL_AUTH') ??
    troubles[0];
  if (troubles.length === 1) return furthest;
  const message = troubles.map(({ error }) => error.message).join('; ');
  return { ...furthest, error: new CachectlError(furthest.error.code, message) };
}

/** A server without cluster support serves all slots itself. */
export function speaksOfNoCluster({ text }: ReplyError): boolean {
  return text.includes('cluster support disabled') || text.startsWith('ERR unknown command');
}

function noMap(node: Address): CachectlError {
  const message = `${nameOf(node)} did not return a slot map`;
  return new CachectlError('ERR_CACHECTL_SERVER', message);
}
