/**
 * Keeps the slot map current. Any node can provide it.
 *
 * - A redirect updates one slot, and triggers a full refresh, at most once a second.
 * - The map is also refreshed when a node is lost, times out or replies `CLUSTERDOWN`: up to four
 *   times a second, since a failover takes about one. Other nodes are asked first, since a
 *   partitioned node has only the old map.
 * - At most one refresh is in flight. It asks another node whenever the previous ones are slow.
 */
import { CachectlError } from '../../model/errors.ts';
import { TIMING } from '../../model/timing.ts';
import { type Reply, ReplyError } from '../../base/resp/index.ts';
import type { Address, ClientRuntime, Timer } from '../../base/runtime/index.ts';
import type { RouterSettings } from '../options.ts';
import { errorOf, nameOf } from './node-errors.ts';
import type { Topology } from './topology.ts';

const GAP_MS = 1_000;
const GAP_TROUBLE_MS = TIMING.mapAgainMs;
/** For this long after a failure, a node is asked for the map last. */
const DOUBT_US = 5_000_000;
/** If a node has not replied within this time, the next one is asked too. */
const SILENCE_MS = 50;
/** Retry interval while no seed has a map, as when a cluster or a node is starting. */
const OPEN_RETRY_MS = 100;

/** Why a node returned no map. */
interface MapTrouble {
  readonly error: CachectlError;
  /** The node is reachable, and may have a map soon. */
  readonly hasNoMapYet: boolean;
}

export interface MapRefreshHost {
  /** Sends an internal request, which no caller waits for. */
  ask(
    node: Address,
    args: readonly string[],
    onReply: (reply: Reply) => void,
    onError: (error: CachectlError) => void,
  ): void;
  /** Called after a map was applied. `hasChanged`: some slot has a new owner. */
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
  /** When each node last failed. */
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
   * Takes the map from the first seed that replies. Seeds without a map are retried until the
   * connect timeout, as are unreachable ones with `awaitsSeeds`. If the cache is optional, later
   * calls trigger further attempts.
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
        // An authentication failure is permanent.
        const isOpen = isOptional && trouble?.error.code !== 'ERR_CACHECTL_AUTH';
        if (isOpen && trouble !== undefined) this.soonAfterTrouble();
        done(isOpen ? undefined : trouble?.error);
      });
    };
    ask();
  }

  /** Schedules a refresh, because the map may be outdated. */
  soon(): void {
    this.#schedule(GAP_MS);
  }

  /** Schedules an early refresh, because the map is outdated or a failover is likely. */
  soonAfterTrouble(): void {
    this.#schedule(GAP_TROUBLE_MS);
  }

  /** Records a failure of a node, which may be partitioned from its cluster. */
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
   * Nodes without recent failures come first. Seeds alternate with known nodes, so that a seed is
   * asked early if all nodes of the map have been replaced.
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

  /** Asks nodes in turn until one returns a map, without waiting long for a silent one. */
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

  /** @param isWanted checked when the reply arrives: another node may have replied first */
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

/** Combines the errors of all seeds. The code is that of the attempt that got furthest. */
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
