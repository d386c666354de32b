/** Connection settings and the SDK client for commands that read and write keys. */
import { CachectlError } from '../../model/errors.ts';
import type { Address } from '../../base/runtime/index.ts';
import type { CacheClient } from '../../sdk/index.ts';
import {
  type ClientIdentity,
  type ClusterTarget,
  identityOf,
  localTarget,
  namedTarget,
  targetSettings,
} from '../admin/cluster-target.ts';
import { address, addressOrSocket, duration, word } from '../input/kinds.ts';
import { type Values, readSettings, setting } from '../input/settings.ts';
import { clientAddressOf, clientRuntimeFor } from './node-access.ts';

const visible = word('1 to 512 printable characters', /^[!-~]{1,512}$/);

const DEFAULT_NODE: Address = { host: '127.0.0.1', port: 7400 };
const NO_SECRET = '';

export const clientSettings = {
  address: setting(
    addressOrSocket,
    undefined,
    `Address of a cache node, or the path of its Unix socket. Default: a node of the selected cluster, or ${address.format(DEFAULT_NODE)}.`,
  ),
  tenant: setting(
    visible,
    undefined,
    'Tenant that owns the keys. Its secret is read from CACHECTL_SECRET.',
  ),
  secret: { ...setting(visible, undefined, 'Secret of the tenant.'), secret: true },
};

const callSettings = {
  ...clientSettings,
  timeout: setting(duration({ min: 1 }), 2_000, 'Timeout for the connection and for the request.'),
};

export const callFlags = { ...callSettings, ...targetSettings };

type Flags = Readonly<Record<string, unknown>>;

/** The address of a cache, and the credentials for it. */
export interface CacheTarget extends Values<typeof callSettings> {
  /** The CA file, if the cache uses TLS. */
  readonly 'tls-ca'?: string;
  readonly identity?: ClientIdentity | undefined;
  /** The cluster whose meta peers are asked for nodes, if no address is given. */
  readonly cluster: ClusterTarget | undefined;
}

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` for an invalid flag or variable */
export function readClientSettings(flags: Flags): Values<typeof callSettings> {
  const values = readSettings(callSettings, { flags, environment: process.env });
  if (values.tenant === undefined || values.secret !== undefined) return values;
  // The default tenant may have no secret. Its logins then accept any.
  if (/^default(\/[^:]+)?$/.test(values.tenant)) return { ...values, secret: NO_SECRET };
  throw missingSecret(values.tenant);
}

function missingSecret(tenant: string): CachectlError {
  const message = `--tenant is '${tenant}', but no secret is set`;
  const hint = 'Set CACHECTL_SECRET. Secrets are not accepted as flags, which other users can see.';
  return new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
}

/** @throws {CachectlError} for an invalid flag or variable, or an unknown context */
export function readCallSettings(flags: Flags): CacheTarget {
  const values = readClientSettings(flags);
  const cluster = values.address === undefined ? namedTarget(flags) : undefined;
  const { ca, identity } = tlsFilesOf(flags, cluster);
  return { ...values, cluster, identity, ...(ca === undefined ? {} : { 'tls-ca': ca }) };
}

/** The files for connections to nodes. Without a CA, they use plaintext. */
export function tlsFilesOf(flags: Flags, cluster: ClusterTarget | undefined) {
  const settings = { 'tls-ca': targetSettings['tls-ca'] };
  const ca =
    readSettings(settings, { flags, environment: process.env })['tls-ca'] ?? cluster?.tlsCa;
  if (ca === undefined && flags['tls-cert'] !== undefined) {
    throw new CachectlError('ERR_CACHECTL_USAGE', '--tls-cert requires --tls-ca');
  }
  return { ca, identity: identityOf(flags) ?? cluster?.identity };
}

/** Calls `use` with a client whose failed reads throw instead of missing, and closes it. */
export async function withCache<T>(
  target: CacheTarget,
  use: (cache: CacheClient) => Promise<T>,
): Promise<T> {
  const { tenant, secret } = target;
  const timeout = target.timeout ?? callSettings.timeout.default;
  const nodes = await nodesOf(target, timeout);
  const { CacheClient } = await import('../../sdk/index.ts');
  const runtime = await clientRuntimeFor(target['tls-ca'], target.identity);
  try {
    // A short connect timeout, so that the user learns quickly that no node is running.
    await using cache = await CacheClient.connect(runtime, {
      seeds: nodes.map((node) => address.format(node)),
      timeout,
      connectTimeout: timeout,
      onReadError: 'throw',
      ...(tenant === undefined ? {} : { tenant }),
      ...(secret === undefined ? {} : { secret }),
    });
    return await use(cache);
  } catch (error) {
    throw withHint(error, target);
  }
}

/**
 * The seed nodes: the given address; else nodes of the named cluster, those with most primaries
 * first; else a node on this machine.
 *
 * @throws {CachectlError} `ERR_CACHECTL_CONNECT` if no node of the cluster is up
 */
export async function nodesOf(
  {
    address: node,
    cluster,
  }: { readonly address?: Address | undefined; readonly cluster: ClusterTarget | undefined },
  timeoutMs: number,
  local = LOCAL,
): Promise<Nodes> {
  if (node !== undefined) return [node];
  if (cluster !== undefined) return nodesOfCluster(cluster, timeoutMs);
  if (await answers(local.node)) return [local.node];
  // The default node is down, but a local cluster may have others.
  const others = local.cluster();
  const isThere = await Promise.all(others.addresses.map(answers));
  if (!isThere.includes(true)) return [local.node];
  return nodesOfCluster(others, timeoutMs).catch(() => [local.node]);
}

/** Whether a node or a meta peer replies at all, even with an authentication error. */
async function answers(place: Address): Promise<boolean> {
  const { exchange } = await import('../../tools/load/exchange.ts');
  const { timers } = await import('../../base/runtime/node/clock.ts');
  const { network } = await import('../../base/runtime/node/network.ts');
  const answer = exchange({ network, timers }, { address: place }, [['PING']], LOCAL_MS);
  return answer.then(
    () => true,
    () => false,
  );
}

async function nodesOfCluster(cluster: ClusterTarget, timeoutMs: number): Promise<Nodes> {
  const { AdminClient } = await import('../admin/admin-client.ts');
  const client = new AdminClient(cluster, timeoutMs);
  try {
    const { nodes } = await client.ask('node.list', {});
    const [first, ...others] = nodes
      .filter(({ isAlive }) => isAlive)
      .toSorted((one, other) => other.primaries - one.primaries)
      .map((node) => clientAddressOf(node, cluster.tlsCa));
    if (first !== undefined) return [first, ...others.slice(0, SEEDS_MAX - 1)];
  } finally {
    client.close();
  }
  const hint = 'See: cachectl status';
  throw new CachectlError('ERR_CACHECTL_CONNECT', 'no node of the cluster is up', { hint });
}

/** The defaults if neither a node nor a cluster is named. */
const LOCAL = { node: DEFAULT_NODE, cluster: localTarget };

type Nodes = readonly [Address, ...Address[]];

const SEEDS_MAX = 3;
/** The timeout for probing a local process. */
const LOCAL_MS = 500;

function withHint(error: unknown, { cluster, tenant = '', secret }: CacheTarget): unknown {
  if (!(error instanceof CachectlError)) return error;
  if (error.code === 'ERR_CACHECTL_AUTH' && secret === NO_SECRET) return missingSecret(tenant);
  const hint = hintFor(error, cluster);
  return hint === undefined
    ? error
    : new CachectlError(error.code, error.message, { cause: error.cause, hint });
}

function hintFor({ code }: CachectlError, cluster: ClusterTarget | undefined): string | undefined {
  if (code === 'ERR_CACHECTL_AUTH') {
    return 'Pass the tenant with --tenant, and its secret in CACHECTL_SECRET.';
  }
  if (code !== 'ERR_CACHECTL_CONNECT') return undefined;
  return cluster === undefined
    ? 'Start a node there with `cachectl node start`, or specify another with --address or CACHECTL_ADDRESS.'
    : 'This is the address that the meta peers report. Specify a reachable node with --address.';
}

export function noKey(key: string): CachectlError {
  return new CachectlError('ERR_CACHECTL_NOT_FOUND', `key '${key}' not found`, {
    hint: 'It was never set, or it was deleted, evicted or has expired.',
  });
}
