/**
 * `CLIENT TRACKING … REDIRECT` to a client of another proxy: on a shared port or behind a balancer,
 * a program cannot choose where its two connections arrive. Invalidations are passed on to the
 * listener's proxy.
 */
import type { MapNode } from '../model/index.ts';
import { CARRY_INVALIDATE, type Call, type NodeParts, type Session } from '../node/index.ts';
import { integerIn } from './joined-reply.ts';
import type { OtherProxies } from './other-proxies.ts';
import { encoded } from './request.ts';

/** Each start of a proxy has its own range of this many client ids. */
const IDS = 2 ** 32;
const RANGES = 2 ** 20;

export function firstClientId({ nodeId, nowMs }: NodeParts): number {
  return ((parseInt(nodeId.slice(0, 5), 16) + nowMs) % RANGES) * IDS + 1;
}

const rangeOf = (clientId: number): number => Math.floor(clientId / IDS);

export class Redirects {
  readonly #node: NodeParts;
  readonly #proxies: OtherProxies;
  /** The proxy of each id range in which a listener was found. */
  readonly #owners = new Map<number, MapNode>();
  /** The lookup result for each client's last redirect id. */
  readonly #lookups = new WeakMap<Session, { readonly id: number; readonly isFound: boolean }>();

  constructor(node: NodeParts, proxies: OtherProxies) {
    this.#node = node;
    this.#proxies = proxies;
  }

  /**
   * Whether `CLIENT TRACKING` may be executed now; otherwise it is blocked while its listener is
   * looked for.
   */
  isLookedUp(call: Call): boolean {
    const { session } = call;
    const { all } = this.#proxies;
    const id = redirectIn(call);
    if (id === 0 || all.length === 0 || rangeOf(id) === rangeOf(session.id)) return true;
    if (session.retry !== undefined && this.#lookups.get(session)?.id === id) return true;
    session.block({ reason: 'feed', request: call.keep() });
    this.#proxies.ask(session, all, encoded([CARRY_INVALIDATE, String(id)]), (replies) => {
      const owner = all.find((_, index) => integerIn(replies[index]) === 1);
      if (owner !== undefined) this.#owners.set(rangeOf(id), owner);
      this.#lookups.set(session, { id, isFound: owner !== undefined });
      session.resume('feed');
    });
    return false;
  }

  isFound(session: Session, id: number): boolean {
    const lookup = this.#lookups.get(session);
    return lookup?.id === id && lookup.isFound;
  }

  /** Returns false if no other proxy has that listener. */
  invalidate(session: Session, id: number, keys: readonly Uint8Array[] | undefined): boolean {
    const owner = this.#owners.get(rangeOf(id));
    if (owner === undefined) return false;
    const words = keys === undefined ? ['ALL'] : ['KEYS', ...keys];
    this.#proxies.ask(
      session,
      [owner],
      encoded([CARRY_INVALIDATE, String(id), ...words]),
      ([reply]) => {
        const received = integerIn(reply);
        if (received === 0) this.#node.tracking.breakRedirect(session);
        // The invalidation may be lost, and a client drops its cache when it is disconnected.
        else if (received === undefined) session.destroy();
      },
    );
    return true;
  }

  mapChanged(): void {
    const living = new Set(this.#proxies.all.map(({ bootId }) => bootId));
    for (const [range, { bootId }] of this.#owners)
      if (!living.has(bootId)) this.#owners.delete(range);
  }
}

/** 0: the request names no valid id. */
function redirectIn(call: Call): number {
  for (let index = 3; index + 1 < call.count; index++) {
    if (call.is(index, 'prefix')) index++;
    else if (call.is(index, 'redirect')) {
      const id = Number(call.text(index + 1));
      return Number.isSafeInteger(id) && id > 0 ? id : 0;
    }
  }
  return 0;
}
