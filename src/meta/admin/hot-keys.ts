/** Hot keys, from the nodes' latest reports. */
import { METADATA_KEYS, nodeRecordSchema } from '../../model/index.ts';
import type { ReadHandlers } from './handlers.ts';
import { readTenant } from './tenants.ts';
import { silentNodesOf } from './usage.ts';

export const hotKeyReads = {
  'hotkey.list': (context, { tenant, window, limit }) => {
    const { draft, host, revision } = context;
    if (tenant !== undefined) readTenant(draft, tenant);
    const hotKeys = draft
      .readAll(METADATA_KEYS.nodes, nodeRecordSchema)
      .flatMap(({ value: { id, name } }) =>
        host.hotKeysOf(id).map(({ minute, ...reported }) => {
          const rates = window === 'minute' ? minute : {};
          return { ...reported, ...rates, node: name };
        }),
      )
      .filter((one) => tenant === undefined || one.tenant === tenant)
      // A hot key may get few requests, because clients cache it.
      .filter(({ opsPerSecond, isSpread }) => opsPerSecond > 0 || isSpread)
      .sort((one, other) => other.opsPerSecond - one.opsPerSecond)
      .slice(0, limit);
    return { hotKeys, ...silentNodesOf(context), revision };
  },
} satisfies Partial<ReadHandlers>;
