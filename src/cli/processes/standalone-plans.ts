/**
 * The processes of a standalone node with `--processes`: a private cluster on loopback, and proxies
 * that serve its clients at one address.
 *
 * The cluster uses the ports that follow the port of `--listen`.
 */
import { join } from 'node:path';
import type { Address } from '../../base/runtime/index.ts';
import { flagsFor } from './flags-for.ts';
import { address } from '../input/kinds.ts';
import { metaSettings } from '../serve/meta-settings.ts';
import { nodeSettings, type NodeSettingValues } from '../serve/node-settings.ts';
import { directoryOfProcess } from '../serve/data-directory.ts';
import { PROXIES_VARIABLE, SAVES_VARIABLE, type PartPlan } from './local-part.ts';
import { proxySettings } from '../serve/proxy-settings.ts';
import { tlsSettings } from '../tls/tls-settings.ts';

const HOST = '127.0.0.1';
const PROXY_INPUT_FACTOR = 2;
/** The processes talk to each other on loopback: a certificate is for clients and HTTP only. */
const INTERNAL = [`--announce-host=${HOST}`, '--tls-cluster=no'];

export function ownMetaAddress(listen: Address, processes: number): Address {
  return { host: HOST, port: listen.port + 1 + processes };
}

/**
 * The plans in start order; those in one list start together.
 *
 * @param directory for the cluster's metadata; it is kept only for a warm restart
 * @param token the private cluster's token
 */
export function standalonePlans(
  values: NodeSettingValues & { readonly listen: Address },
  processes: number,
  directory: string,
  token: string,
): ReadonlyArray<readonly PartPlan[]> {
  const { listen, http, memory } = values;
  const at = (index: number): string =>
    address.format({ host: HOST, port: listen.port + 1 + index });
  const meta = address.format(ownMetaAddress(listen, processes));
  const dataDirectory = values['warm-restart'] === true ? values['data-dir'] : undefined;
  const environment = {
    ...{ CACHECTL_ADMIN_TOKEN: token, CACHECTL_META_TOKEN: token },
    // Clears any token files of another cluster.
    ...{ CACHECTL_ADMIN_TOKEN_FILE: '', CACHECTL_META_TOKEN_FILE: '' },
    ...(dataDirectory === undefined ? {} : { [SAVES_VARIABLE]: 'yes' }),
  };
  // Local clients must not bypass a required certificate through the plaintext ports of the nodes.
  const lock =
    values['tls-auth-clients'] === 'yes'
      ? { CACHECTL_SECRET: token, CACHECTL_SECRET_FILE: '' }
      : {};
  // A proxy does about as much work per request as a node, but the nodes are rarely all busy.
  const proxies = Math.ceil(processes / 2);
  const httpFlags = (index: number): string[] =>
    http === undefined
      ? []
      : [`--http=${address.format({ host: http.host, port: http.port + index })}`];
  const share = (name: 'memory' | 'max-input' | 'max-unread', among: number): string[] => {
    const whole = values[name];
    return whole === undefined
      ? []
      : [`--${name}=${nodeSettings[name].kind.format(Math.floor(whole / among))}`];
  };
  const limits = [
    ...share('max-input', processes * PROXY_INPUT_FACTOR),
    ...share('max-unread', processes * PROXY_INPUT_FACTOR),
  ];
  const planOf = (
    role: PartPlan['role'],
    name: string,
    place: string,
    flags: readonly string[],
  ): PartPlan => ({
    ...{ role, name, address: place, http: '' },
    environment: {
      ...environment,
      ...(role === 'node' && lock),
      ...(role === 'proxy' && { [PROXIES_VARIABLE]: `${proxies}` }),
    },
    args: [role, 'start', `--name=${name}`, ...flags],
  });
  const isTlsOnly = values['tls-listen'] === listen;
  const { policy, ...others } = values;
  return [
    [
      planOf('meta', 'm1', meta, [
        `--listen=${meta}`,
        ...[`--peers=m1=${meta}`, `--data-dir=${join(directory, 'meta')}`, '--replicas=0'],
        ...['--open-to-all=yes', `--initial-nodes=${processes}`, '--log-level=error'],
        ...(policy === undefined ? [] : [`--policy=${policy}`]),
        ...flagsFor(metaSettings, others, new Set([...OF_CLIENTS, ...Object.keys(tlsSettings)])),
      ]),
    ],
    [
      ...Array.from({ length: processes }, (_, index) =>
        planOf('node', `p${index + 1}`, at(index), [
          ...[`--listen=${at(index)}`, `--meta=${meta}`, '--processes=1', ...limits],
          ...(memory === undefined ? [] : share('memory', processes)),
          ...[...INTERNAL, ...httpFlags(proxies + index)],
          ...(dataDirectory === undefined
            ? []
            : [`--data-dir=${directoryOfProcess(dataDirectory, index)}`]),
          ...flagsFor(nodeSettings, others, OF_CLIENTS),
        ]),
      ),
      ...Array.from({ length: proxies }, (_, index) =>
        planOf('proxy', `proxy${index + 1}`, address.format(listen), [
          ...(isTlsOnly ? [] : [`--listen=${address.format(listen)}`]),
          ...[`--meta=${meta}`, '--share-port=yes', ...INTERNAL, ...limits, ...httpFlags(index)],
          // Like a standalone Redis, it answers nothing before a login.
          '--sentinel-auth=yes',
          ...flagsFor(proxySettings, others, OWN),
        ]),
      ),
    ],
  ];
}

/** Settings that are set separately for each process. */
const OWN: ReadonlySet<string> = new Set([
  ...['name', 'listen', 'meta', 'memory', 'processes', 'http', 'max-input', 'max-unread'],
  ...['announce-host', 'announce-port', 'announce-tls-port', 'tls-cluster', 'data-dir'],
]);
/** `OWN`, and the other settings that are not passed on to the private cluster. */
const OF_CLIENTS: ReadonlySet<string> = new Set([
  ...OWN,
  ...['tls-listen', 'tls-auth-clients', 'tls-auth-clients-user', 'machine', 'zone'],
  ...['replication-port', 'replica-port', 'tls-replica-port', 'announce-replication-port'],
  ...['log-level', 'policy', 'split-batches'],
]);
