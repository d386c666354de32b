/** The report for guardrails. */
import type { GuardrailView } from '../../meta/admin/index.ts';
import { when } from '../admin/admin-views.ts';
import type { Report } from '../output/output.ts';

export function guardrailReport(guardrails: readonly GuardrailView[]): Report {
  return {
    kind: 'GuardrailList',
    data: guardrails,
    view: {
      columns: [
        { title: 'tenant' },
        { title: 'namespace' },
        { title: 'rule' },
        { title: 'value' },
        { title: 'mode' },
        { title: 'violations', align: 'right' },
        { title: 'last' },
        { title: 'by' },
      ],
      rows: guardrails.map(({ tenant, namespace, rule, value, mode, met }) => [
        ...[tenant, namespace ?? 'all', rule, value, mode, met?.count ?? 0],
        ...[met === null ? undefined : when(met.lastMs), met === null ? undefined : whoOf(met)],
      ]),
    },
    names: guardrails.map(({ rule }) => rule),
  };
}

function whoOf({ example }: NonNullable<GuardrailView['met']>): string {
  const { client, name, command, key, found } = example;
  const what = [command.toUpperCase().replace('|', ' '), key].filter(Boolean).join(' ');
  return `${name === undefined ? '' : `${name} at `}${client}: ${what}${found === undefined ? '' : ` (${found})`}`;
}
