/** Membership of a peer on an external store. Its identity does not depend on a local disk. */
import type { ExternalPeer } from './external-peer.ts';
import type { GroupMembership, Identity } from '../group/index.ts';

export class ExternalMembership implements GroupMembership {
  /** Always empty: members announce their own addresses. */
  readonly moved: GroupMembership['moved'] = new Map();
  readonly #peer: ExternalPeer;
  readonly #cluster: string;
  readonly #clusterId: () => string | undefined;

  constructor(peer: ExternalPeer, cluster: string, clusterId: () => string | undefined) {
    this.#peer = peer;
    this.#cluster = cluster;
    this.#clusterId = clusterId;
  }

  get problem(): string | undefined {
    return this.#peer.problem;
  }

  identity(): Identity {
    const { id, configuration } = this.#peer.status();
    const isIn = configuration.addresses.has(id);
    return {
      peer: id,
      cluster: this.#cluster,
      holds: isIn ? 'group' : 'nothing',
      clusterId: isIn ? (this.#clusterId() ?? null) : null,
      members: [...configuration.addresses.keys()],
      founders: [],
      store: this.#peer.options.store.place,
    };
  }

  seal(done: (error: Error | undefined) => void): void {
    this.#peer.seal(done);
  }

  stop(): void {
    // There are no timers to cancel.
  }
}
