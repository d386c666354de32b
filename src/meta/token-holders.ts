/**
 * The tokens that a meta peer accepts besides the cluster token: the stored ones, and the
 * configured join token, which lets nodes join before any token has been created.
 */
import { CachectlError, digestOf, METADATA_KEYS, type AdminToken } from '../model/index.ts';
import type { RpcSession } from '../base/rpc/index.ts';
import type { Runtime } from '../base/runtime/index.ts';
import type { ClusterState } from './fleet/index.ts';
import { asHolder } from './roles.ts';
import type { MetadataStore } from './store/index.ts';

interface HoldersHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly state: ClusterState;
  readonly store: MetadataStore;
}

export class TokenHolders {
  readonly #host: HoldersHost;
  readonly #configured: AdminToken | undefined;

  constructor(host: HoldersHost, joinToken: string | undefined) {
    this.#host = host;
    if (joinToken === undefined) return;
    const digest = digestOf(joinToken);
    const id = `tok_${digestOf(digest).slice(0, 8)}`;
    this.#configured = { id, name: 'join-token', role: 'join', digest, createdAtMs: 0 };
  }

  /** Whether some members of the cluster are not to be trusted with the control plane. */
  get hasJoinTokens(): boolean {
    const stored = [...this.#host.state.adminTokens.values()];
    return this.#configured !== undefined || stored.some(({ role }) => role === 'join');
  }

  /** Undefined for the cluster token and for unknown ones. */
  holderOf(token: string): AdminToken | undefined {
    return this.#withDigest(digestOf(token));
  }

  /** Authorizes a call for a token's holder. Returns the body to execute, or a `CachectlError`. */
  asHolder(holder: AdminToken, method: string, body: unknown): unknown {
    const current = this.#withDigest(holder.digest);
    if (current === undefined || this.#isOrphan(current)) {
      return new CachectlError('ERR_CACHECTL_AUTH', 'the token was deleted');
    }
    return asHolder(current, method, body, this.#host.runtime.clock.wallUs() / 1000);
  }

  /** Members are sent credentials without asking, so refusing their calls is not enough. */
  disconnectRevoked(sessions: Iterable<RpcSession>): void {
    for (const session of sessions) {
      const { holder } = session;
      if (holder?.role === 'join' && this.#withDigest(holder.digest) === undefined) session.close();
    }
  }

  #withDigest(digest: string): AdminToken | undefined {
    if (digest === this.#configured?.digest) return this.#configured;
    return this.#host.state.adminTokens.get(digest);
  }

  /**
   * Earlier releases kept a deleted tenant's tokens. They are not valid for a new one of that name.
   */
  #isOrphan({ name, tenant }: AdminToken): boolean {
    if (tenant === undefined) return false;
    const { store, state } = this.#host;
    const createdAt = store.view().get(METADATA_KEYS.tenant(tenant))?.createRevision;
    return (createdAt ?? Infinity) > state.revisionOf(METADATA_KEYS.adminToken(name));
  }
}
