/**
 * Bootstraps a group: one peer appends the initial configuration and starts an election.
 *
 * The caller must ensure that no member belongs to another group, and must ask only one peer. The
 * others wait until the founder contacts them, like any newly added member.
 */
import { encodeConfiguration, initialConfiguration } from '../base/wal/configuration.ts';
import type { AdministrationOutcome } from './effects.ts';
import type { RaftState } from './state.ts';
import { asIndex, asTerm, type PeerId } from './types.ts';
import type { Address } from '../base/runtime/ports.ts';

/** The index of the snapshot that `seedPeer` writes. */
export const SEED_INDEX = 1;
/** The indexes of the snapshots that `handover.ts` writes. No group is founded on them. */
export const PREPARED_INDEX = 2;
export const HANDED_OVER_INDEX = 3;

export function bootstrapGroup(
  state: RaftState,
  voters: ReadonlyMap<PeerId, Address>,
): AdministrationOutcome {
  const { id, log } = state;
  const snapshotIndex = log.snapshot?.index ?? 0;
  const isBlank = state.isWhole && log.lastIndex === snapshotIndex && snapshotIndex <= SEED_INDEX;
  if (!isBlank || log.configuration.addresses.has(id)) {
    return {
      accepted: false,
      refused: 'invalidChange',
      message: 'this peer already belongs to a group',
    };
  }
  if (!voters.has(id)) {
    return { accepted: false, refused: 'notMember', message: 'a founder is one of the voters' };
  }
  const term = asTerm(1);
  if (state.term < term) state.enterTerm(term);
  const configuration = initialConfiguration(voters);
  const index = asIndex(log.lastIndex + 1);
  log.append([{ index, term, kind: 'configuration', bytes: encodeConfiguration(configuration) }]);
  state.outbox.event({ kind: 'configuration', configuration, index });
  return { accepted: true };
}
