/** The TLS network of a process, which reloads its certificates while it runs. */
import type { Server } from 'node:http';
import { CachectlError } from '../../model/errors.ts';
import type { Log, Network } from '../../base/runtime/index.ts';
import { network as plainNetwork } from '../../base/runtime/node/network.ts';
import {
  CertificateError,
  certificatesOf,
  readIdentity,
} from '../../base/runtime/node/tls/certificate-files.ts';
import {
  Credentials,
  loadFfiStack,
  SecureNetwork,
  serveHttps,
  type CallerFiles,
  type ClientCertificates,
} from '../../base/runtime/node/tls/index.ts';
import type { ClientIdentity } from '../admin/cluster-target.ts';
import type { TlsSettingValues } from './tls-settings.ts';

/** The files are polled, because a swapped symlink, as in Kubernetes, causes no file event. */
const POLL_MS = 10_000;
/** A reload error is logged only after this long: key and certificate are replaced separately. */
const MISMATCH_GRACE_MS = 60_000;
/** The limit on logged rejections per poll, since remote clients control their number and text. */
const REFUSALS_PER_POLL = 5;

export interface RunningTls {
  readonly credentials: Credentials;
  /** To be called once. */
  network(plain: Network, log: Log): SecureNetwork;
  /** Enables HTTPS on a server. */
  readonly http: (server: Server) => void;
}

/** @throws {CachectlError} if the files are invalid */
export async function runTls(
  files: CallerFiles,
  values: Pick<TlsSettingValues, 'tls-mode' | 'tls-stack'>,
  clients: ClientCertificates,
): Promise<RunningTls> {
  const credentials = withCachectlErrors(() => new Credentials(files));
  const allowsPlain = values['tls-mode'] !== 'require';
  const stack = values['tls-stack'] === 'node' ? undefined : await loadFfiStack(credentials);
  return {
    credentials,
    http: (server) => serveHttps(server, credentials, { allowsPlain }),
    network: (plain, log) => {
      if (typeof stack === 'string') {
        log.write('debug', 'TLS uses node:tls instead of node:ffi', { reason: stack });
      }
      let refusals = 0;
      const renewal = new Renewal(credentials, log);
      const timer = setInterval(() => {
        refusals = 0;
        renewal.poll(false);
      }, POLL_MS);
      timer.unref();
      process.on('SIGHUP', () => renewal.poll(true));
      return new SecureNetwork(plain, credentials, {
        stack: typeof stack === 'string' ? undefined : stack,
        allowsPlain,
        clients,
        onRefused: (from, reason) => {
          if (refusals++ < REFUSALS_PER_POLL)
            log.write('warn', 'connection rejected', { from, reason });
        },
      });
    },
  };
}

/** A TLS network for a command that only makes outgoing connections. */
export function callerNetwork(files: CallerFiles): Network {
  const credentials = withCachectlErrors(() => new Credentials(files));
  return new SecureNetwork(plainNetwork, credentials, { allowsPlain: false, onRefused: () => {} });
}

/** The CA certificates in a file, as PEM text. */
export function caCertificatesOf(path: string): string {
  return withCachectlErrors(() => certificatesOf(path).map(String).join('\n'));
}

/**
 * The contents of a client's files, as PEM text.
 *
 * @throws {CachectlError} if they are invalid
 */
export function clientTlsOf(
  caFile: string,
  identity: ClientIdentity | undefined,
): { readonly ca: string; readonly cert?: string; readonly key?: string } {
  const ca = caCertificatesOf(caFile);
  if (identity === undefined) return { ca };
  const { chain, key } = withCachectlErrors(() => readIdentity(identity, Date.now()));
  return { ca, cert: chain.map(String).join('\n'), key };
}

function withCachectlErrors<T>(use: () => T): T {
  try {
    return use();
  } catch (error) {
    if (!(error instanceof CertificateError)) throw error;
    const { message, hint } = error;
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { cause: error, hint });
  }
}

class Renewal {
  readonly #credentials: Credentials;
  readonly #log: Log;
  #faultSinceMs: number | undefined;
  #logged = '';

  constructor(credentials: Credentials, log: Log) {
    this.#credentials = credentials;
    this.#log = log;
  }

  /** @param isAsked whether SIGHUP requested the reload; the outcome is then always logged */
  poll(isAsked: boolean): void {
    try {
      if (this.#credentials.poll()) {
        const { expiresAtMs } = this.#credentials;
        const until = expiresAtMs === undefined ? '' : new Date(expiresAtMs).toISOString();
        this.#log.write('info', 'certificates reloaded', { until });
      } else if (isAsked) {
        this.#log.write('info', 'certificates unchanged');
      }
      this.#faultSinceMs = undefined;
      this.#logged = '';
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error);
      this.#faultSinceMs ??= Date.now();
      const isDue = isAsked || Date.now() - this.#faultSinceMs >= MISMATCH_GRACE_MS;
      if (!isDue || (problem === this.#logged && !isAsked)) return;
      this.#logged = problem;
      const message = `certificate reload failed, keeping the previous certificates: ${problem}`;
      this.#log.write('error', message);
    }
  }
}
