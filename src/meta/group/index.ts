/**
 * The meta peers as a group: who they are, where they are, and how a group begins.
 *
 * Reading order: `group-peer.ts` (what a group is to a peer), `identity.ts` (what a peer says of itself), `founding.ts` (whether it may found a
 * group), `whereabouts.ts` (members that have moved), `membership.ts` (puts these together),
 * `peer-group.ts` (members come and go), `introductions.ts` (nodes hear where the peers are).
 * `peer-certificates.ts` asks the peers when their certificates expire.
 */
export { FOUNDING_RULES, type FoundingRules } from './founding.ts';
export {
  askIdentity,
  IDENTITY_METHOD,
  identityCallSchema,
  nameOf,
  newPeerId,
  type Identity,
} from './identity.ts';
export type { GroupMembership, GroupPeer } from './group-peer.ts';
export { Introductions } from './introductions.ts';
export { type MetaPeerView, PeerGroup } from './peer-group.ts';
export { Membership } from './membership.ts';
