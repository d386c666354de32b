/**
 * Configuration changes, always through joint consensus (Raft §6).
 *
 *     change wanted ──► learners added ──► joint ──► final
 *                       (quorums as they    (both      (votersOutgoing gone,
 *                        were; skipped if    quorums)   learnersNext are learners)
 *                        none are new)
 *
 * New voters start as learners, so that a majority never depends on a peer with an empty log. Each
 * step is one log entry, appended only after the previous one is committed. The first step changes
 * no quorum. In the joint configuration every decision needs both majorities, so the old and the
 * new voters can never decide independently.
 */
import type { Address } from '../base/runtime/ports.ts';
import { isJoint, makeConfiguration } from '../base/wal/configuration.ts';
import type { ConfigurationChange } from './effects.ts';
import type { Configuration, PeerId } from './types.ts';

/** Why `change` cannot be applied to `current`; `undefined` if it can. */
export function changeProblem(
  current: Configuration,
  change: ConfigurationChange,
): string | undefined {
  if (isJoint(current)) return 'a joint configuration has to be left first';
  if (change.voters.size === 0) return 'a configuration needs at least one voter';
  for (const peer of change.learners.keys()) {
    if (change.voters.has(peer)) return `${peer} cannot be voter and learner at once`;
  }
  return undefined;
}

/** The peers that must catch up before they may vote. */
export function newVoters(current: Configuration, change: ConfigurationChange): readonly PeerId[] {
  return [...change.voters.keys()].filter((peer) => !current.voters.includes(peer)).sort();
}

/** Whether the change leaves the set of voters, and so every quorum, as it is. */
export function keepsVoters(current: Configuration, change: ConfigurationChange): boolean {
  return (
    change.voters.size === current.voters.length &&
    current.voters.every((peer) => change.voters.has(peer))
  );
}

/**
 * Keeps the current voters, adds the new learners and future voters as learners, and updates all
 * addresses. Departing voters stay until the joint step.
 */
export function addLearners(current: Configuration, change: ConfigurationChange): Configuration {
  const learners = [...change.learners.keys(), ...newVoters(current, change)].filter(
    (peer) => !current.voters.includes(peer),
  );
  return makeConfiguration({ voters: current.voters, learners }, addressesOf(current, change));
}

/** The joint configuration. A demoted voter becomes a learner only when it is left. */
export function enterJoint(current: Configuration, change: ConfigurationChange): Configuration {
  const outgoing = new Set(current.voters);
  const learners = [...change.learners.keys()];
  return makeConfiguration(
    {
      voters: change.voters.keys(),
      votersOutgoing: current.voters,
      learners: learners.filter((peer) => !outgoing.has(peer)),
      learnersNext: learners.filter((peer) => outgoing.has(peer)),
    },
    addressesOf(current, change),
  );
}

export function leaveJoint(current: Configuration): Configuration {
  return makeConfiguration(
    { voters: current.voters, learners: [...current.learners, ...current.learnersNext] },
    current.addresses,
  );
}

function addressesOf(
  current: Configuration,
  change: ConfigurationChange,
): ReadonlyMap<PeerId, Address> {
  return new Map([...current.addresses, ...change.voters, ...change.learners]);
}
