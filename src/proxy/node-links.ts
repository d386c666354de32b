/**
 * Separate connections for fan-out commands, which can be slow and must not block keyed requests.
 * There are a few to each node. Nothing is retried here: the caller gets an error for which
 * `isNotServed` holds.
 */
import type { MapNode } from '../model/index.ts';
import type { OutputBuffer } from '../base/runtime/index.ts';
import { UpstreamLink, type Destination, type LinkOwner, type LostRequests } from './link.ts';
import type { ProxyRuntime } from './request-errors.ts';
import {
  CHANGES,
  giveError,
  NO_SHARD,
  READS,
  type ReplyReceiver,
  type Request,
} from './request.ts';
import type { InFlight } from './sent-requests.ts';

export interface NodeLinksHost {
  readonly runtime: ProxyRuntime;
  readonly inFlight: InFlight;
  onWritten(link: UpstreamLink): void;
}

/** The boot ids of the nodes that are not down. */
export function livingAmong(nodes: ReadonlyMap<unknown, MapNode>): ReadonlySet<string> {
  return new Set(
    [...nodes.values()].filter(({ state }) => state !== 'down').map(({ bootId }) => bootId),
  );
}

const LINKS_PER_NODE = 4;
const UNKNOWN = 'CLUSTERDOWN outcome unknown';

/** Whether this error is for a request that the node may have executed. */
export const isOutcomeUnknown = (reply: Uint8Array): boolean =>
  Buffer.from(reply.subarray(1, 1 + UNKNOWN.length)).toString('latin1') === UNKNOWN;

export class NodeLinks implements LinkOwner {
  readonly #host: NodeLinksHost;
  readonly #destinationOf: (node: MapNode) => Destination;
  /** With the boot id of the node. */
  readonly #links = new Map<UpstreamLink, string>();

  constructor(host: NodeLinksHost, destinationOf: (node: MapNode) => Destination) {
    this.#host = host;
    this.#destinationOf = destinationOf;
  }

  get inFlight(): InFlight {
    return this.#host.inFlight;
  }

  /** Whether the node is too far behind to take more requests. */
  isFull({ bootId }: MapNode): boolean {
    return this.#linksTo(bootId).some((link) => link.isFull);
  }

  #linksTo(bootId: string): UpstreamLink[] {
    return [...this.#links.keys()].filter((link) => this.#links.get(link) === bootId);
  }

  /** One that is idle, or a new one; past the limit, the newest. */
  #linkTo(node: MapNode): UpstreamLink {
    const links = this.#linksTo(node.bootId);
    const found = links.find(({ isIdle }) => isIdle) ?? links.at(LINKS_PER_NODE - 1);
    if (found !== undefined) return found;
    const link = new UpstreamLink(this.#host.runtime, this.#destinationOf(node), this);
    this.#links.set(link, node.bootId);
    return link;
  }

  /** @param replies how many requests `write` writes; only the last one's reply is delivered */
  ask(
    node: MapNode,
    write: (out: OutputBuffer) => void,
    receiver: ReplyReceiver,
    number: number,
    isRead = true,
    replies = 1,
  ): void {
    const link = this.#linkTo(node);
    write(link.out);
    link.add(
      receiver,
      number,
      NO_SHARD,
      isRead ? READS : CHANGES,
      replies,
      this.#host.runtime.clock.monotonicUs(),
    );
  }

  /** Closes the links to nodes that are gone, whose connections may still appear open. */
  mapChanged(nodes: ReadonlyMap<unknown, MapNode>): void {
    const living = livingAmong(nodes);
    for (const [link, bootId] of [...this.#links]) {
      if (!living.has(bootId)) link.lose('has left the cluster');
    }
  }

  /** Closes the idle links. */
  tidy(): void {
    for (const link of [...this.#links.keys()]) if (link.isIdle) link.lose('is no longer used');
  }

  get isIdle(): boolean {
    return [...this.#links.keys()].every((link) => link.isIdle);
  }

  close(): void {
    for (const link of [...this.#links.keys()])
      link.lose('was disconnected: this proxy is stopping');
  }

  onWritten(link: UpstreamLink): void {
    this.#host.onWritten(link);
  }

  onSentBack(_: UpstreamLink, request: Request, refusal: string): void {
    giveError(request, refusal);
  }

  onLost(link: UpstreamLink, { sent, unsent }: LostRequests, reason: string): void {
    this.#links.delete(link);
    for (const request of sent) giveError(request, `${UNKNOWN}: ${link.name}: ${reason}`);
    for (const request of unsent) giveError(request, `CLUSTERDOWN ${link.name}: ${reason}`);
  }
}
