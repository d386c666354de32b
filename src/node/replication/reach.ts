/**
 * Tracks which other nodes this one cannot connect to.
 *
 * A joining node is probed at once at its announced address, before it leads any shard. Once it has
 * been reached, only replication links to it give further evidence. A lost link is probed until it
 * works again, even if no shard needs it any more: otherwise the leader would place replicas across
 * it again.
 */
import { formatAddress, type NodeId } from '../../model/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import type { FollowerLink } from './follower-link.ts';

/** How to reach the nodes that the map names. */
export type NodeAddresses = ReadonlyMap<NodeId, Address>;

export interface ReachHost {
  readonly nodeId: NodeId;
  nowUs(): number;
  /** Links to the nodes that are followed. */
  readonly links: ReadonlyMap<NodeId, FollowerLink>;
  connect(node: NodeId, address: Address): FollowerLink;
  /** Called when a probe starts, so that its node now counts as unreached. */
  onChanges(): void;
}

/** Connections break and recover, so a reached node is only lost after this long without one. */
const LOST_US = 5_000_000;

export class Reach {
  readonly #host: ReachHost;
  /** Where and when each node was last reached. */
  readonly #reached = new Map<NodeId, { readonly place: string; readonly atUs: number }>();
  /** Followed nodes that were lost at the last report. */
  #lost: readonly NodeId[] = [];
  readonly #attempts = new Map<NodeId, FollowerLink>();

  constructor(host: ReachHost) {
    this.#host = host;
  }

  /** Takes the map's nodes. Call it after the links to followed nodes have been created. */
  setNodes(addresses: NodeAddresses): void {
    const { nodeId, links } = this.#host;
    this.#checkLinks();
    const placeOf = (node: NodeId): string | undefined => {
      const address = addresses.get(node);
      return address === undefined ? undefined : formatAddress(address);
    };
    for (const [node, { place }] of this.#reached) {
      if (placeOf(node) !== place) this.#reached.delete(node);
    }
    for (const node of this.#lost) if (!links.has(node)) this.#reached.delete(node);
    for (const [node, attempt] of this.#attempts) {
      if (links.has(node) || placeOf(node) !== formatAddress(attempt.address)) this.#end(node);
    }
    for (const [node, address] of addresses) {
      const isKnown = links.has(node) || this.#reached.has(node) || this.#attempts.has(node);
      if (node === nodeId || isKnown) continue;
      this.#attempts.set(node, this.#host.connect(node, address));
      this.#host.onChanges();
    }
  }

  unreached(): NodeId[] {
    this.#checkLinks();
    const lostAtUs = this.#host.nowUs() - LOST_US;
    const isLost = (node: NodeId): boolean =>
      (this.#reached.get(node)?.atUs ?? -Infinity) <= lostAtUs;
    this.#lost = [...this.#host.links.keys()].filter(isLost);
    return [...this.#attempts.keys(), ...this.#lost];
  }

  close(): void {
    for (const node of this.#attempts.keys()) this.#end(node);
  }

  #checkLinks(): void {
    for (const link of [...this.#attempts.values(), ...this.#host.links.values()]) {
      if (!isOpen(link)) continue;
      const place = formatAddress(link.address);
      this.#reached.set(link.node, { place, atUs: this.#host.nowUs() });
      this.#end(link.node);
    }
  }

  #end(node: NodeId): void {
    this.#attempts.get(node)?.close();
    this.#attempts.delete(node);
  }
}

const isOpen = ({ facts }: FollowerLink): boolean => facts !== undefined;
