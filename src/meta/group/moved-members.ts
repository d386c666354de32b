/**
 * Finds members whose address has changed while their disk is intact. Pure.
 *
 * An address never determines membership. A new address is accepted only if the peer there has the
 * member's disk, and no peer with that disk answers at the old address.
 */
import { formatAddress } from '../../model/index.ts';
import type { PeerId } from '../../raft/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import type { Identity, IdentityAnswer } from './identity.ts';

export interface Moved {
  /** Its address in the configuration. */
  readonly from: Address;
  readonly to: Address;
}

export interface Place {
  readonly address: Address;
  readonly answer: IdentityAnswer;
}

/** @param others each member's other possible addresses */
export function findMoved(
  own: Identity,
  members: ReadonlyMap<PeerId, Address>,
  others: ReadonlyMap<PeerId, readonly Address[]>,
  places: readonly Place[],
): ReadonlyMap<PeerId, Moved> {
  const isAt = (peer: PeerId, address: Address): boolean =>
    places.some(
      (place) => isSamePlace(place.address, address) && isMember(own, peer, place.answer),
    );
  const moved = new Map<PeerId, Moved>();
  for (const [peer, from] of members) {
    if (isAt(peer, from)) continue;
    const to = others.get(peer)?.find((address) => isAt(peer, address));
    if (to !== undefined) moved.set(peer, { from, to });
  }
  return moved;
}

/** An earlier release's ID is only a name, which a peer of another group can have too. */
function isMember(own: Identity, peer: PeerId, answer: IdentityAnswer): boolean {
  if (answer.kind !== 'identity') return false;
  const { identity } = answer;
  if (identity.peer !== peer || identity.cluster !== own.cluster) return false;
  return peer.includes(':') || (own.clusterId !== null && identity.clusterId === own.clusterId);
}

export const isSamePlace = (one: Address, other: Address): boolean =>
  formatAddress(one) === formatAddress(other);
