/** The file and the environment of a user's program. */
import { realpathSync, statSync } from 'node:fs';
import { devNull } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { DEFAULT_TENANT } from '../../../../model/tenant.ts';
import { metaAddresses } from '../../../worlds/cluster/parts.ts';
import type { ServiceFile } from '../../service/schema.ts';
import { members, namesOf } from '../../service/topology.ts';
import { clusterVariables } from '../../service/variables.ts';
import { addressOf } from '../hosts.ts';
import { testEnvironment } from '../sandbox/realms.ts';
import { Compiler } from './compiler.ts';
import type { Entry } from './program.ts';

/** The simulated cluster accepts any secret. */
const SECRET = 'simulated';

/** @throws {TypeError} if the option does not name a file */
export function fileOf(option: string, given: string | URL): string {
  const path = String(given).startsWith('file:') ? fileURLToPath(given) : resolve(String(given));
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isFile() === true) return realpathSync(path);
  const cause = found === undefined ? 'does not exist' : 'is not a file';
  throw new TypeError(`simulate: ${option}: ${path} ${cause}`);
}

/**
 * @param env its values may refer to the cluster's variables, as in `${REDIS_URL}`
 * @throws {TypeError}
 */
export function openEntry(
  file: ServiceFile,
  entry: string | URL,
  env: Readonly<Record<string, string | number | undefined>>,
): Entry {
  const [nodes, proxies] = ['nodes', 'proxies'].map((who) => namesOf(file, who).map(addressOf));
  const meta = metaAddresses({ peers: members(file) }).map(({ host, port }) => `${host}:${port}`);
  const tenants = Object.keys(file.tenants).filter((name) => name !== DEFAULT_TENANT);
  const secrets = new Map(tenants.map((name) => [name, SECRET]));
  const variables: Record<string, string | undefined> = {
    ...clusterVariables(file, { nodes, proxies, meta }, secrets, testEnvironment()),
    CACHECTL_READY_FILE: devNull,
  };
  const expanded = (name: string, value: string): string =>
    value.replaceAll(/\$\{(REDIS_URL|CACHECTL_\w+)\}/g, (_, other: string) => {
      const found = variables[other];
      if (found !== undefined) return found;
      throw new TypeError(`simulate: env.${name}: the scenario has no variable ${other}`);
    });
  const own = Object.entries(env).map(([name, value]): [string, string | undefined] => [
    name,
    value === undefined ? undefined : expanded(name, String(value)),
  ]);
  const all = Object.entries({ ...variables, ...Object.fromEntries(own) });
  return {
    path: fileOf('entry', entry),
    env: Object.fromEntries(all.filter(([, value]) => value !== undefined)),
    compiler: new Compiler(),
  };
}
