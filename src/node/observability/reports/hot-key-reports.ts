/** Reports the hot keys to the leader. An empty list is sent only once. */
import type { Routing } from '../../routing/routing.ts';
import { reportedKeys } from '../hot-keys/reported-keys.ts';
import type { KeyRate } from '../hot-keys/tracker.ts';
import type { Tenants } from '../../tenants/tenants.ts';
import type { LeaderReports } from './leader-reports.ts';

export interface ReportedHotKeys {
  leading(): readonly KeyRate[];
  leadingOfMinute(): readonly KeyRate[];
  isHot(rate: KeyRate): boolean;
}

export class HotKeyReports {
  readonly #cluster: { readonly routing: Routing; readonly tenants: Tenants };
  #hasReported = false;

  constructor(cluster: { readonly routing: Routing; readonly tenants: Tenants }) {
    this.#cluster = cluster;
  }

  report(hotKeys: ReportedHotKeys, leader: LeaderReports | undefined): void {
    const { routing, tenants } = this.#cluster;
    const { map, shardBySlot } = routing;
    const keys = reportedKeys(
      // The name of a deleted tenant may have a new owner, who must not see its keys.
      hotKeys.leading().filter(({ key }) => tenants.hasDomain(key.domain)),
      hotKeys.leadingOfMinute().filter(({ key }) => tenants.hasDomain(key.domain)),
      (slot) => map.shards.at(shardBySlot[slot])?.id,
      (rate) => hotKeys.isHot(rate),
    );
    if (keys.length > 0 || this.#hasReported) leader?.reportHotKeys(keys);
    this.#hasReported = keys.length > 0;
  }
}
