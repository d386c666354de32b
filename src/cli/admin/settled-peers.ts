/**
 * Waits for a change of the meta peers to complete. The reply comes before that, possibly from a
 * peer that then steps down.
 */
import type { PeerView } from '../../meta/admin/index.ts';
import { pause } from '../output/pause.ts';

const POLL_MS = 100;
const POLLS_MAX = 30;

export const leaderOf = (peers: readonly PeerView[]): string | undefined =>
  peers.find(({ role }) => role === 'leader')?.name;

/** The peers once there is a leader and `isSettled` holds, or after a few seconds. */
export async function settledPeers(
  answered: readonly PeerView[],
  ask: () => Promise<{ readonly peers: readonly PeerView[] }>,
  isSettled: (peers: readonly PeerView[]) => boolean,
): Promise<readonly PeerView[]> {
  let peers = answered;
  for (let poll = 0; poll < POLLS_MAX; poll++) {
    if (leaderOf(peers) !== undefined && isSettled(peers)) break;
    await pause(POLL_MS);
    ({ peers } = await ask());
  }
  return peers;
}
