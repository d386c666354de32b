/** The two sides of a transfer: a Redis server by its URL, and cachectl as for `kv`. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import type { ClientTls } from '../../base/runtime/node/tls/secure-client.ts';
import { Pace, type Endpoint } from '../../tools/transfer/index.ts';
import { targetSettings } from '../admin/cluster-target.ts';
import { clientSettings, nodesOf, readCallSettings } from '../data/data-client.ts';
import { clientRuntimeFor } from '../data/node-access.ts';
import { toCachectlError } from '../failure.ts';
import { count, duration, filePath, word } from '../input/kinds.ts';
import { readSettings, setting } from '../input/settings.ts';

const redisSettings = {
  'redis-password': {
    ...setting(word('text', /^.+$/s), undefined, 'Password of the Redis server.'),
    secret: true,
  },
  'redis-ca': setting(filePath, undefined, "CA certificates for rediss://. Default: Node.js' own."),
  'redis-cert': setting(filePath, undefined, 'Client certificate for rediss://.'),
  'redis-key': setting(filePath, undefined, 'Private key of --redis-cert.'),
  'sentinel-primary': setting(
    word('name', /^\S+$/),
    undefined,
    'Name of the primary, if the URL is that of a Sentinel that monitors several.',
  ),
  'sentinel-password': {
    ...setting(
      word('text', /^.+$/s),
      undefined,
      "Password of the Sentinel, if it is not the primary's.",
    ),
    secret: true,
  },
  timeout: setting(
    duration({ min: 1 }),
    10_000,
    'How long a server may be unresponsive. A cluster or a Sentinel gets three times this to fail over.',
  ),
};

const paceSettings = {
  rate: setting(
    count({ min: 1, max: 100_000_000 }),
    undefined,
    'Most requests on keys per second to cachectl. Default: what the application leaves of its quota.',
  ),
};

export const endpointSettings = {
  ...clientSettings,
  ...redisSettings,
  ...paceSettings,
  ...targetSettings,
};

type Flags = Readonly<Record<string, unknown>>;

const DEFAULT_PORT = 6379;
const URL_HINT =
  'The form is redis://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE], or rediss:// for TLS. Percent-encode special characters, or set CACHECTL_REDIS_PASSWORD.';

export const isUrl = (text: string): boolean => /^\s*[a-z][a-z\d+.-]*:\/\//i.test(text);

/** The URL is never repeated in a message, because it can contain a password. */
function badUrl(problem: string): CachectlError {
  return new CachectlError('ERR_CACHECTL_VALUE', `the URL ${problem}`, { hint: URL_HINT });
}

function decoded(text: string): string | undefined {
  try {
    return text === '' ? undefined : decodeURIComponent(text);
  } catch {
    throw badUrl('has an invalid escape in its user or password');
  }
}

/** @returns the endpoint, and the database that the URL selects */
export async function redisEndpoint(
  role: Endpoint['role'],
  text: string,
  flags: Flags,
): Promise<Endpoint & { readonly database: number | undefined }> {
  const url = URL.parse(text.trim());
  if (url === null || url.hostname === '' || url.hash !== '') throw badUrl('is invalid');
  if (!/^(?:redis|valkey)s?:$/.test(url.protocol)) throw badUrl(`has the scheme ${url.protocol}`);
  if (url.search !== '') throw badUrl('has a query, which is not supported');
  if (!/^\/?\d{0,9}$/.test(url.pathname)) throw badUrl('has a path that is not a database number');
  const values = readSettings(redisSettings, { flags, environment: process.env });
  const isTls = /^(?:redis|valkey)s:$/.test(url.protocol);
  const files = { ca: values['redis-ca'], cert: values['redis-cert'], key: values['redis-key'] };
  if (!isTls && Object.values(files).some((path) => path !== undefined)) {
    throw badUrl('must start with rediss:// for --redis-ca, --redis-cert and --redis-key');
  }
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  return {
    role,
    runtime: isTls ? await secureRuntime(host, files) : await clientRuntimeFor(undefined),
    seeds: [{ host, port: url.port === '' ? DEFAULT_PORT : Number(url.port) }],
    username: decoded(url.username),
    password: decoded(url.password) ?? values['redis-password'],
    sentinelPrimary: values['sentinel-primary'],
    sentinelPassword: values['sentinel-password'],
    allowsEviction: flags['allow-eviction'] === true,
    loginHint:
      'Put the user in the URL, and the password there or in CACHECTL_REDIS_PASSWORD. A Sentinel with its own password needs CACHECTL_SENTINEL_PASSWORD.',
    connectHint: isTls
      ? 'A private CA needs --redis-ca, and a server that requires client certificates needs --redis-cert and --redis-key.'
      : undefined,
    timeoutMs: values.timeout ?? redisSettings.timeout.default,
    database: url.pathname.length > 1 ? Number(url.pathname.slice(1)) : undefined,
  };
}

type TlsFiles = { readonly [Name in 'ca' | 'cert' | 'key']: string | undefined };

/**
 * A cluster announces its nodes by IP address, while their certificate often has only the cluster's host
 * name. Such a node may present a certificate for either.
 */
async function secureRuntime(urlHost: string, files: TlsFiles): Promise<ClientRuntime> {
  const { checkServerIdentity } = await import('node:tls');
  const { secureClientRuntime } = await import('../../base/runtime/node/tls/secure-client.ts');
  const tls = await tlsOf(files);
  const plain = secureClientRuntime(tls);
  if (isIP(urlHost) !== 0) return plain;
  const byAddress = (host: string): ClientRuntime =>
    secureClientRuntime({
      ...tls,
      servername: urlHost,
      checkServerIdentity: (_, certificate) =>
        checkServerIdentity(host, certificate) && checkServerIdentity(urlHost, certificate),
    });
  return {
    ...plain,
    network: {
      connect: (node, handler) =>
        (isIP(node.host) === 0 ? plain : byAddress(node.host)).network.connect(node, handler),
    },
  };
}

async function tlsOf(files: TlsFiles): Promise<ClientTls> {
  const { ca, cert, key } = files;
  if ((cert === undefined) !== (key === undefined)) {
    throw new CachectlError('ERR_CACHECTL_USAGE', '--redis-cert and --redis-key need each other');
  }
  const { createSecureContext } = await import('node:tls');
  const { caCertificatesOf } = await import('../tls/running-tls.ts');
  const trust = ca === undefined ? {} : { ca: caCertificatesOf(ca) };
  if (cert === undefined || key === undefined) return trust;
  try {
    const identity = { cert: readFileSync(cert), key: readFileSync(key) };
    createSecureContext(identity);
    return { ...trust, ...identity };
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new CachectlError('ERR_CACHECTL_VALUE', `cannot use ${cert} and ${key}: ${reason}`);
  }
}

/** A transfer needs the meta peers only to find a node. */
function suggestAddress(thrown: unknown): never {
  const { code, message, hint = '', cause } = toCachectlError(thrown);
  const advice = 'To do without the meta peers, name a node or a proxy with --address.';
  throw new CachectlError(code, message, { cause, hint: `${advice} ${hint}`.trim() });
}

export async function cacheEndpoint(role: Endpoint['role'], flags: Flags): Promise<Endpoint> {
  const settings = readCallSettings(flags);
  const timeoutMs = settings.timeout ?? redisSettings.timeout.default;
  const { rate } = readSettings(paceSettings, { flags, environment: process.env });
  const runtime = await clientRuntimeFor(settings['tls-ca'], settings.identity);
  return {
    role,
    runtime,
    pace: rate === undefined ? undefined : new Pace(runtime, rate),
    seeds: await nodesOf(settings, timeoutMs).catch(suggestAddress),
    username: settings.tenant,
    password: settings.secret,
    loginHint: 'Pass the tenant with --tenant, and its secret in CACHECTL_SECRET.',
    timeoutMs,
  };
}
