/** The environment variables that tell a program where its cluster is, live or simulated. */
import type { ServiceFile } from './schema.ts';

/** These would send a `cachectl` in the program to another cluster, or make it use TLS. */
const REDIRECTING = /^CACHECTL_(?:CONTEXT|TLS_CA|ADMIN_TOKEN(?:_FILE)?)$/;

export const variablePrefixOf = (tenant: string): string =>
  `CACHECTL_TENANT_${tenant.toUpperCase().replaceAll('-', '_')}`;

/**
 * @param addresses each as `host:port`
 * @param inherited the environment to add them to
 */
export function clusterVariables(
  { lasts }: ServiceFile,
  { nodes, proxies, meta }: Readonly<Record<'nodes' | 'proxies' | 'meta', readonly string[]>>,
  secrets: ReadonlyMap<string, string>,
  inherited: Readonly<Record<string, string | undefined>>,
): Record<string, string | undefined> {
  const entry = proxies.at(0) ?? nodes[0];
  const logins = [...secrets].flatMap(([tenant, secret]): Array<[string, string]> => [
    [`${variablePrefixOf(tenant)}_SECRET`, secret],
    [`${variablePrefixOf(tenant)}_URL`, `redis://${tenant}:${encodeURIComponent(secret)}@${entry}`],
  ]);
  return {
    ...Object.fromEntries(Object.entries(inherited).filter(([name]) => !REDIRECTING.test(name))),
    ...Object.fromEntries(logins),
    CACHECTL_SEEDS: nodes.join(','),
    CACHECTL_PROXIES: proxies.join(','),
    CACHECTL_META: meta.join(','),
    CACHECTL_LASTS_MS: String(lasts),
    REDIS_URL: `redis://${entry}`,
  };
}
