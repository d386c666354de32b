/**
 * Pushes the cluster ID and the meta peers' addresses to callers: before the leader's first reply
 * in a session, and on the next call after the peers change. So a caller can still find the group
 * after its original peers are gone, and notices if another group takes over their addresses.
 */
import { GROUP_TOPIC, type RpcSession, type ServerGroup } from '../../rpc/index.ts';
import type { PeerGroup } from './peer-group.ts';

export class Introductions {
  readonly #group: Pick<PeerGroup, 'voterAddresses'>;
  /** The addresses last sent to each session. */
  readonly #notified = new WeakMap<RpcSession, ServerGroup['addresses']>();

  constructor(group: Pick<PeerGroup, 'voterAddresses'>) {
    this.#group = group;
  }

  /** @param cluster the cluster's ID; undefined while it is being created */
  introduce(session: RpcSession, cluster: string | undefined): void {
    const { voterAddresses: addresses } = this.#group;
    if (cluster === undefined || this.#notified.get(session) === addresses) return;
    this.#notified.set(session, addresses);
    const group: ServerGroup = { id: cluster, addresses };
    session.push(GROUP_TOPIC, group);
  }
}
