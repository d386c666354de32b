/** Which node serves which slot, as far as this client knows. Pure. */
import { SLOT_COUNT } from '../../model/slots.ts';
import { type Reply, ReplyError, ReplyMap, replyText, isList } from '../../base/resp/index.ts';
import type { Address } from '../../base/runtime/index.ts';

const NO_OWNER = -1;
const PORT_MAX = 65_535;
/** The field in which Valkey gives a node's zone. */
const ZONE_FIELD = 'availability-zone';

export class Topology {
  /** For each slot, the index of its node in `#nodes`, or `NO_OWNER`. */
  readonly #owners = new Int32Array(SLOT_COUNT).fill(NO_OWNER);
  #nodes: Address[] = [];
  /** A signature of the last map, to detect changes. */
  #signature = '';
  #replicas: readonly SlotRange[] = [];

  /** The nodes that serve a slot. */
  get nodes(): readonly Address[] {
    return this.#nodes;
  }

  isOwner(node: Address, slot: number): boolean {
    const owner = this.ownerOf(slot);
    return owner?.host === node.host && owner.port === node.port;
  }

  /** Undefined if no node is known to serve the slot. */
  ownerOf(slot: number): Address | undefined {
    return this.#nodes[this.#owners[slot]];
  }

  /** The slot's replicas: only those in this zone, if it has any. */
  replicasOf(slot: number, zone?: string): readonly Address[] {
    const range = this.#replicas.find(({ first, last }) => first <= slot && slot <= last);
    const all = range?.replicas ?? [];
    const near = zone === undefined ? [] : all.filter((replica) => replica.zone === zone);
    return near.length > 0 ? near : all;
  }

  /** The replicas of all slots. */
  get replicas(): readonly Address[] {
    return this.#replicas.flatMap(({ replicas }) => replicas);
  }

  /** Assigns all slots to a server without cluster support. */
  setAlone(node: Address): boolean {
    this.#nodes = [node];
    this.#owners.fill(0);
    this.#replicas = [];
    return this.#differs(`${node.host}:${node.port}`);
  }

  /**
   * Applies a `CLUSTER SLOTS` reply. Slots that it omits have no owner.
   *
   * @param asked the node that replied, which an empty host refers to
   * @returns whether any slot's owner has changed; undefined if the reply is invalid or empty,
   *   which changes nothing
   */
  setSlots(reply: Reply, asked: Address): boolean | undefined {
    if (!isList(reply) || reply.length === 0) return undefined;
    const ranges = reply.map((range) => readRange(range, asked));
    if (!ranges.every((range) => range !== undefined)) return undefined;
    this.#nodes = [];
    this.#owners.fill(NO_OWNER);
    for (const { first, last, node } of ranges) {
      this.#owners.fill(this.#indexOf(node), first, last + 1);
    }
    this.#replicas = ranges.filter(({ replicas }) => replicas.length > 0);
    const owners = ranges.map(
      ({ first, last, node }) => `${first}-${last} ${node.host}:${node.port}`,
    );
    return this.#differs(owners.sort().join());
  }

  #differs(signature: string): boolean {
    const differs = signature !== this.#signature;
    this.#signature = signature;
    return differs;
  }

  /** Reassigns one slot, after a redirect. */
  move(slot: number, node: Address): void {
    this.#owners[slot] = this.#indexOf(node);
    this.#signature = '';
  }

  #indexOf(node: Address): number {
    const known = this.#nodes.findIndex((one) => one.host === node.host && one.port === node.port);
    return known >= 0 ? known : this.#nodes.push(node) - 1;
  }
}

interface SlotRange {
  readonly first: number;
  readonly last: number;
  readonly node: Address;
  readonly replicas: readonly Replica[];
}

interface Replica extends Address {
  /** The zone that the server names; most name none. */
  readonly zone: string | undefined;
}

/** `[first, last, [host, port, …], …replicas]` */
function readRange(range: Reply, asked: Address): SlotRange | undefined {
  if (!isList(range)) return undefined;
  const [first, last, primary, ...others] = range;
  if (typeof first !== 'number' || typeof last !== 'number') return undefined;
  if (first < 0 || last < first || last >= SLOT_COUNT) return undefined;
  const node = readNode(primary, asked);
  if (node === undefined) return undefined;
  const replicas = others.flatMap((one) => {
    const replica = readNode(one, asked);
    return replica === undefined ? [] : [{ ...replica, zone: readZone(one) }];
  });
  return { first, last, node, replicas };
}

function readNode(entry: Reply | undefined, asked: Address): Address | undefined {
  if (!isList(entry)) return undefined;
  const [host, port] = entry;
  if (typeof port !== 'number' || port < 1 || port > PORT_MAX) return undefined;
  const named = host === null ? '' : replyText(host);
  return { host: named === undefined || named === '' ? asked.host : named, port };
}

/** Host, port and id are followed by a map of metadata, which is a flat list in RESP2. */
function readZone(entry: Reply | undefined): string | undefined {
  const [, , , facts] = isList(entry) ? entry : [];
  const pairs = facts instanceof ReplyMap ? facts.pairs.flat() : isList(facts) ? facts : [];
  const at = pairs.findIndex((name, index) => index % 2 === 0 && textOf(name) === ZONE_FIELD);
  return at < 0 ? undefined : textOf(pairs[at + 1]);
}

function textOf(reply: Reply | undefined): string | undefined {
  return reply === undefined || reply === null ? undefined : replyText(reply);
}

export interface Redirection {
  readonly slot: number;
  readonly node: Address;
}

/** Reads `MOVED slot host:port`; undefined for anything else. */
export function readMoved(reply: Reply, asked: Address): Redirection | undefined {
  if (!(reply instanceof ReplyError) || reply.code !== 'MOVED') return undefined;
  const [, slotText = '', place = ''] = reply.text.split(' ');
  const slot = Number(slotText);
  // An IPv6 address has no brackets, and an empty host means the node that replied.
  const colon = place.lastIndexOf(':');
  const port = Number(place.slice(colon + 1));
  const isSlot = Number.isInteger(slot) && slot >= 0 && slot < SLOT_COUNT;
  if (!isSlot || colon < 0 || !(port > 0 && port <= PORT_MAX)) return undefined;
  return { slot, node: { host: place.slice(0, colon) || asked.host, port } };
}
