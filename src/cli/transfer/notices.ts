/** Warnings about what a transfer leaves out or puts at risk. */
import {
  ServerSource,
  Tally,
  type Selection,
  type Server,
  type Source,
} from '../../tools/transfer/index.ts';
import type { SelectionFlags } from './selection-flags.ts';
import type { TenantAccess } from './tenant-access.ts';
import { counted, sumOfKeys } from './transfer-report.ts';

interface Counted {
  readonly tally: Tally;
  readonly source: Source;
  readonly total: number;
}

/** A sentence on how many keys the patterns select. If they select none, it warns instead. */
export function noteSelection({ tally, source, total }: Counted): string | undefined {
  if (!source.selection.hasPatterns) return undefined;
  const all = counted(Math.max(total, sumOfKeys(source.keys)), 'key');
  if (total > 0)
    return `The patterns select ${total.toLocaleString('en-US')} of ${all}. The others are left out.`;
  tally.warnings.add(`the patterns select none of ${all}`);
  return undefined;
}

/** @param selections all selections that read this source */
export function warnOfDatabases(
  source: Source,
  selections: readonly Selection[],
  flags: Partial<SelectionFlags>,
  { warnings }: Tally,
): void {
  const others = source.otherDatabases.filter((it) => !selections.some((own) => own.covers(it)));
  if (others.length === 0) return;
  const selected = selections.flatMap(({ databases }) => [...(databases?.keys() ?? [])]);
  const cause = flags['map-db'] === undefined ? 'the URL' : '--map-db';
  warnings.add(
    `${cause} selects database ${selected.join(', ')}, so the keys of database ${others.join(', ')} are left out`,
  );
}

/**
 * Names the namespaces that are not exported, unless they are known to be empty.
 *
 * @param remedy the flag that includes them
 */
export async function warnOfNamespaces(
  tenant: TenantAccess,
  exported: ReadonlyMap<string, unknown>,
  remedy: string,
  { warnings }: Tally,
): Promise<void> {
  if (tenant.otherTenants > 0) {
    warnings.add(
      `this exports only the tenant '${tenant.name}'. The cluster has ${counted(tenant.otherTenants, 'other tenant')}: export each with --tenant`,
    );
  }
  if (tenant.namespaces === undefined) {
    warnings.add(
      `any other namespace of '${tenant.name}' is left out; these nodes are too old to list them`,
    );
    return;
  }
  const others = await otherNamespaces(tenant, new Set(exported.keys()));
  if (others.length === 0) return;
  warnings.add(
    `other namespaces of '${tenant.name}' are left out: ${others.join(', ')}. To include them, use ${remedy}`,
  );
}

/** The tenant's other namespaces with their numbers of keys, except those that are known to be empty. */
export async function otherNamespaces(
  tenant: TenantAccess,
  known: ReadonlySet<string>,
): Promise<string[]> {
  const others: string[] = [];
  for (const { name } of tenant.namespaces?.filter((it) => !known.has(it.name)) ?? []) {
    const count = await countKeys(tenant, name).catch(() => undefined);
    if (count !== 0) others.push(count === undefined ? name : `${name} (${counted(count, 'key')})`);
  }
  return others;
}

async function countKeys(tenant: TenantAccess, namespace: string): Promise<number> {
  using server = await tenant.connect(namespace);
  const source = await ServerSource.open(server, new Tally());
  return sumOfKeys(source.keys);
}

/** Data that was never evicted, such as a job queue, would be evicted after the move. */
export function warnOfEviction(source: Server, { info, name }: Server, { warnings }: Tally): void {
  const policy = info.get('eviction_policy') ?? info.get('maxmemory_policy') ?? 'noeviction';
  if (source.info.get('maxmemory_policy') !== 'noeviction') return;
  if (policy === 'noeviction' || info.get('maxmemory') === '0') return;
  warnings.add(
    `the source has the policy noeviction, but ${name} evicts keys when it is full (${policy}). For queues or sessions, give it the policy noeviction`,
  );
}
