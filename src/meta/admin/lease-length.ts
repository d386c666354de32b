/** Setting the length of the nodes' leases. `LeaseLengthLoop` completes a shortening. */
import {
  formatDuration,
  hasFeature,
  LEASE_TIMES,
  METADATA_KEYS,
  storedSettings,
  storedSettingsSchema,
} from '../../model/index.ts';
import { conflict, notFound, type WriteHandlers } from './handlers.ts';

export const leaseWrites = {
  'meta.set-lease': ({ draft, fleet }, { leaseMs }) => {
    const settings = draft.read(METADATA_KEYS.settings, storedSettingsSchema)?.value;
    if (settings === undefined) {
      throw notFound('cluster yet', 'It is created as soon as the meta peers have a leader.');
    }
    const { featureVersion } = fleet.state;
    if (!hasFeature(featureVersion, 'leaseLength')) {
      throw conflict(
        `the lease length cannot be set at feature version ${featureVersion}: older releases would not wait for a longer lease`,
        'Upgrade all meta peers, nodes and proxies, then run: cachectl upgrade finalize',
      );
    }
    const { leaseMs: beforeMs = LEASE_TIMES.leaseMs, previousLeaseMs = 0, ...rest } = settings;
    if (leaseMs !== beforeMs) {
      const longestMs = Math.max(beforeMs, previousLeaseMs);
      const previous = longestMs > leaseMs ? { previousLeaseMs: longestMs } : {};
      draft.put(METADATA_KEYS.settings, storedSettings({ ...rest, leaseMs, ...previous }));
      draft.event({
        operation: 'meta.set-lease',
        subject: `cluster ${settings.id}`,
        message: `lease changed from ${formatDuration(beforeMs)} to ${formatDuration(leaseMs)}`,
      });
    }
    return () => ({ leaseMs });
  },
} satisfies Partial<WriteHandlers>;
