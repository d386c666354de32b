/** The environment variables that tell a command where its live cluster is. */
import { CachectlError } from '../../model/errors.ts';
import type { ServiceFile } from '../../sim/scenarios/service/schema.ts';
import { clusterVariables, variablePrefixOf } from '../../sim/scenarios/service/variables.ts';
import type { LiveCluster } from './cluster.ts';
import type { Secrets } from './provision.ts';

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` if two tenants would share their variables */
export function checkVariableNames({ tenants }: ServiceFile): void {
  for (const [prefix, names = []] of Object.entries(
    Object.groupBy(Object.keys(tenants), variablePrefixOf),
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
  const [nodes, proxies, meta] = (['node', 'proxy', 'meta'] as const).map((role) =>
    cluster.addresses(role).map(({ host, port }) => `${host}:${port}`),
  );
  return clusterVariables(service, { nodes, proxies, meta }, secrets, process.env);
}
