/** The environment variables that tell a command where its live cluster is. */
import type { Address } from '../../base/runtime/index.ts';
import { CachectlError } from '../../model/errors.ts';
import type { ServiceFile } from '../../sim/scenarios/service/schema.ts';
import type { LiveCluster } from './cluster.ts';
import type { Secrets } from './provision.ts';

/** These would send a `cachectl` in the command to another cluster, or make it use TLS. */
const REDIRECTING = /^CACHECTL_(?:CONTEXT|TLS_CA|ADMIN_TOKEN(?:_FILE)?)$/;

const prefixOf = (tenant: string): string =>
  `CACHECTL_TENANT_${tenant.toUpperCase().replaceAll('-', '_')}`;

const listOf = (addresses: readonly Address[]): string =>
  addresses.map(({ host, port }) => `${host}:${port}`).join(',');

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` if two tenants would share their variables */
export function checkVariableNames({ tenants }: ServiceFile): void {
  for (const [prefix, names = []] of Object.entries(
    Object.groupBy(Object.keys(tenants), prefixOf),
  )) {
    if (names.length < 2) continue;
    const message = `the tenants ${names.join(' and ')} would both use ${prefix}_SECRET`;
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint: 'Rename one of them.' });
  }
}

/** The environment of this process, with the cluster's addresses and logins. */
export function environmentOf(
  service: ServiceFile,
  cluster: LiveCluster,
  secrets: Secrets,
): NodeJS.ProcessEnv {
  const [nodes, proxies] = [cluster.addresses('node'), cluster.addresses('proxy')];
  const entry = listOf([proxies.at(0) ?? nodes[0]]);
  const logins = [...secrets].flatMap(([tenant, secret]): Array<[string, string]> => [
    [`${prefixOf(tenant)}_SECRET`, secret],
    [`${prefixOf(tenant)}_URL`, `redis://${tenant}:${encodeURIComponent(secret)}@${entry}`],
  ]);
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !REDIRECTING.test(name))),
    ...Object.fromEntries(logins),
    CACHECTL_SEEDS: listOf(nodes),
    CACHECTL_PROXIES: listOf(proxies),
    CACHECTL_META: listOf(cluster.addresses('meta')),
    CACHECTL_LASTS_MS: String(service.lasts),
    REDIS_URL: `redis://${entry}`,
  };
}
