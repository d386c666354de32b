/**
 * Decides which peers may join without `meta add`. Pure.
 *
 * A starting peer knows only its prefix in the store, which may belong to another cluster. So an
 * established group admits by name: a current member, or a name that differs from a member's only
 * by its trailing number, such as `m4`.
 */
import type { PeerId } from '../../raft/index.ts';

/** Any peer may join a group that is younger than this. */
const YOUNG_MS = 60 * 60 * 1000;

/** @param ageMs the group's age */
export function mayJoin(peer: PeerId, members: readonly PeerId[], ageMs: number): boolean {
  const isKnown = members.length === 0 || members.includes(peer);
  return isKnown || ageMs < YOUNG_MS || members.some((one) => setOf(one) === setOf(peer));
}

const setOf = (peer: PeerId): string => peer.replace(/\d+$/, '');
