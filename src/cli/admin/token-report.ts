/** The report for admin tokens. */
import type { AdminTokenView } from '../../meta/admin/index.ts';
import { when } from './admin-views.ts';
import type { Report } from '../output/output.ts';

export function tokenReport(tokens: readonly AdminTokenView[]): Report {
  return {
    kind: 'TokenList',
    data: tokens,
    view: {
      columns: ['name', 'id', 'role', 'tenant', 'created', 'expires'].map((title) => ({ title })),
      rows: tokens.map(({ name, id, role, tenant, createdAtMs, endsAtMs }) => [
        name,
        id,
        role,
        tenant,
        when(createdAtMs),
        endsAtMs === undefined ? undefined : when(endsAtMs),
      ]),
    },
    names: tokens.map(({ name }) => name),
  };
}
