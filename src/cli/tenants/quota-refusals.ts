import type { QuotaRefusalCounts } from '../../model/index.ts';
import { refusalsByQuota } from '../../meta/admin/format.ts';

/** Such as `12 by max-qps, 3 by max-connections in the last minute`. */
export function describeRefusals(refused: QuotaRefusalCounts): string {
  return `${refusalsByQuota(refused)} in the last minute`;
}
