/**
 * Answers `STANDIN` frames. Only a node that holds a lease answers, so what it relays is what the cluster
 * enforces at that moment: a node that a leader has replaced, or whose token was revoked, has none.
 */
import { bootFingerprint, hasFeature, isOwnBootId, type NodeId } from '../../model/index.ts';
import type { Tenants } from '../tenants/tenants.ts';
import { ConnectionShares } from './connection-shares.ts';
import {
  parseBody,
  standInCallSchema,
  standInsAmong,
  tokenProof,
  type StandInAnswer,
} from './protocol.ts';
import type { RelayedState } from './relayed-state.ts';

/**
 * A node that is cut off from a leader that others still have is fenced by then. Until then it must not
 * divide quotas that the leader divides too.
 */
const LEADERLESS_MS = 1000;

export interface StandInHost {
  readonly self: NodeId;
  readonly options: { readonly token?: string | undefined };
  readonly tenants: Tenants;
  readonly clusterId: string | undefined;
  readonly bootId: string | undefined;
  readonly featureVersion: number;
  hasLeader(): boolean;
  isOpenNow(): boolean;
}

export class StandIn {
  readonly #host: StandInHost;
  readonly #state: RelayedState;
  readonly #shares: ConnectionShares;

  constructor(host: StandInHost, state: RelayedState) {
    this.#host = host;
    this.#state = state;
    this.#shares = new ConnectionShares((name) => host.tenants.named(name)?.record.maxConnections);
  }

  /** @returns undefined if the call is refused */
  answer(text: string, nowMs: number, leaderlessMs: number): string | undefined {
    const host = this.#host;
    const { self, clusterId, bootId, options, tenants } = host;
    if (clusterId === undefined || bootId === undefined || !host.isOpenNow()) return undefined;
    const call = parseBody(standInCallSchema, text);
    if (call?.clusterId !== clusterId || !hasFeature(host.featureVersion, 'standIns'))
      return undefined;
    const hasToken = isOwnBootId(call.proof, tokenProof(options.token, clusterId, self));
    if (!hasToken && !isOwnBootId(call.bootId, bootId)) return undefined;
    const isStandIn = standInsAmong(this.#state.map?.nodes ?? []).some(({ id }) => id === self);
    const answer: StandInAnswer = {
      hasLeader: host.hasLeader(),
      version: `${bootFingerprint(bootId)} ${this.#state.version}`,
      state: call.wantsState && hasToken ? this.#state.whole(tenants) : undefined,
      shares: isStandIn && leaderlessMs >= LEADERLESS_MS ? this.#shares.take(call, nowMs) : [],
    };
    return JSON.stringify(answer);
  }
}
