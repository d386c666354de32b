/** The failover settings, as `status` and `meta set-failover` show them. */
import { formatDuration } from '../../model/quantities.ts';
import type { ClusterStatus } from '../../meta/admin/index.ts';

export function failoverText({ waitMs, failback }: NonNullable<ClusterStatus['failover']>): string {
  const wait = waitMs === 'forever' ? waitMs : formatDuration(waitMs);
  return `wait ${wait}, failback ${failback ? 'on' : 'off'}`;
}
