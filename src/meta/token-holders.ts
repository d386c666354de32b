/**
 * The credentials that a meta peer accepts: the cluster token, the stored tokens, and configured ones,
 * which work before any token has been created.
 *
 * Where machines are told apart by their certificates, the tokens that they share count only together
 * with a member certificate. Revoking that certificate then locks a machine out with all its files.
 */
import {
  CachectlError,
  digestOf,
  METADATA_KEYS,
  tokenIdOf,
  type AdminToken,
} from '../model/index.ts';
import type { RpcSession } from '../rpc/index.ts';
import type { Runtime } from '../base/runtime/index.ts';
import type { ClusterState } from './fleet/index.ts';
import { asHolder } from './roles.ts';
import type { MetadataStore } from './store/index.ts';

export interface ConfiguredTokens {
  /** The cluster token, which peers present to each other. If set, every caller must authenticate. */
  readonly token?: string | undefined;
  /** Accepted as a token with the role `join`. */
  readonly joinToken?: string | undefined;
  /** Accepted like those two, during a rotation. */
  readonly altToken?: string | undefined;
  readonly altJoinToken?: string | undefined;
  /** Whether the cluster token and all join tokens need a member certificate. */
  readonly bindsTokens?: boolean;
  /** The SHA-256 digests of further tokens with full access, which need no certificate. */
  readonly adminDigests?: readonly string[];
}

interface HoldersHost {
  readonly runtime: Pick<Runtime, 'clock' | 'network'>;
  readonly state: ClusterState;
  readonly store: MetadataStore;
}

export class TokenHolders {
  readonly #host: HoldersHost;
  readonly #tokens: ConfiguredTokens;
  readonly #configured: readonly AdminToken[];
  #accessChanges = -1;

  constructor(host: HoldersHost, tokens: ConfiguredTokens) {
    this.#host = host;
    this.#tokens = tokens;
    this.#configured = digestsOf(tokens.joinToken, tokens.altJoinToken).map((digest) => {
      return { id: tokenIdOf(digest), name: 'join-token', role: 'join', digest, createdAtMs: 0 };
    });
  }

  /** Whether some members of the cluster are not to be trusted with the control plane. */
  get hasJoinTokens(): boolean {
    const all = [...this.#configured, ...this.#host.state.adminTokens.values()];
    return all.some(({ role }) => role === 'join');
  }

  /**
   * Whether the token has full access.
   *
   * @param isMember whether the caller has presented a member certificate
   */
  isUnrestricted(given: string, isMember = false): boolean {
    const { token, altToken, adminDigests = [] } = this.#tokens;
    const shared = this.#takesShared(isMember) ? digestsOf(token, altToken) : [];
    return [...shared, ...adminDigests].includes(digestOf(given));
  }

  /** Undefined for unrestricted tokens and for unknown ones. */
  holderOf(token: string, isMember = false): AdminToken | undefined {
    const holder = this.#withDigest(digestOf(token));
    return holder?.role === 'join' && !this.#takesShared(isMember) ? undefined : holder;
  }

  /** The ID of the token that this peer presents to the others. */
  get ownId(): string | undefined {
    return digestsOf(this.#tokens.token).map(tokenIdOf).at(0);
  }

  /** Must be called after each change of the cluster state, also on a follower. Returns whether access has changed. */
  stateChanged(): boolean {
    const { state, runtime } = this.#host;
    if (state.changes.access === this.#accessChanges) return false;
    this.#accessChanges = state.changes.access;
    runtime.network.membership?.revoke(state.revocations);
    return true;
  }

  #takesShared(isMember: boolean): boolean {
    return isMember || this.#tokens.bindsTokens !== true;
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
    const configured = this.#configured.find((one) => one.digest === digest);
    return configured ?? this.#host.state.adminTokens.get(digest);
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

const digestsOf = (...tokens: ReadonlyArray<string | undefined>): string[] =>
  tokens.flatMap((token) => (token === undefined ? [] : [digestOf(token)]));
