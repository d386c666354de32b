/** What a process makes of its certificates: a network that uses them, for as long as it runs. */
import type { Server } from 'node:http';
import { CachectlError } from '../../model/errors.ts';
import type { Log, Network } from '../../base/runtime/index.ts';
import { network as plainNetwork } from '../../base/runtime/node/network.ts';
import { CertificateError, certificatesOf } from '../../base/runtime/node/tls/certificate-files.ts';
import {
  Credentials,
  SecureNetwork,
  serveHttps,
  type CallerFiles,
} from '../../base/runtime/node/tls/index.ts';
import type { TlsSettingValues } from './tls-settings.ts';

/** How often the files are looked at: a link that was changed, as Kubernetes does it, tells nobody. */
const LOOK_MS = 10_000;
/** Key and certificate are two files: until both are new, they do not fit. */
const PATIENCE_MS = 60_000;
/** Others that are not let in are named so often; what they say is theirs to choose. */
const REFUSALS_EACH_LOOK = 5;

export interface RunningTls {
  readonly credentials: Credentials;
  /** To be called once. */
  network(plain: Network, log: Log): SecureNetwork;
  /** Has a server speak HTTPS. */
  readonly http: (server: Server) => void;
}

/** @throws {CachectlError} that says what is wrong with the files */
export function runTls(files: CallerFiles, mode: TlsSettingValues['tls-mode']): RunningTls {
  const credentials = sayingWhy(() => new Credentials(files));
  const allowsPlain = mode !== 'require';
  return {
    credentials,
    http: (server) => serveHttps(server, credentials, { allowsPlain }),
    network: (plain, log) => {
      let refusals = 0;
      const renewal = new Renewal(credentials, log);
      const timer = setInterval(() => {
        refusals = 0;
        renewal.look(false);
      }, LOOK_MS);
      timer.unref();
      process.on('SIGHUP', () => renewal.look(true));
      return new SecureNetwork(plain, credentials, {
        allowsPlain,
        onRefused: (from, reason) => {
          if (refusals++ < REFUSALS_EACH_LOOK)
            log.write('warn', 'connection rejected', { from, reason });
        },
      });
    },
  };
}

/** For a command that calls, and nobody calls it. */
export function callerNetwork(files: CallerFiles): Network {
  const credentials = sayingWhy(() => new Credentials(files));
  return new SecureNetwork(plainNetwork, credentials, { allowsPlain: false, onRefused: () => {} });
}

/** The text of the file. */
export function authoritiesOf(path: string): string {
  return sayingWhy(() => certificatesOf(path).map(String).join('\n'));
}

function sayingWhy<T>(use: () => T): T {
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
  #said = '';

  constructor(credentials: Credentials, log: Log) {
    this.#credentials = credentials;
    this.#log = log;
  }

  /** @param isAsked whoever has asked hears at once what is wrong */
  look(isAsked: boolean): void {
    try {
      if (this.#credentials.look()) {
        const { expiresAtMs } = this.#credentials;
        const until = expiresAtMs === undefined ? '' : new Date(expiresAtMs).toISOString();
        this.#log.write('info', 'certificates reloaded', { until });
      } else if (isAsked) {
        this.#log.write('info', 'certificates unchanged');
      }
      this.#faultSinceMs = undefined;
      this.#said = '';
    } catch (error) {
      const words = error instanceof Error ? error.message : String(error);
      this.#faultSinceMs ??= Date.now();
      const isDue = isAsked || Date.now() - this.#faultSinceMs >= PATIENCE_MS;
      if (!isDue || (words === this.#said && !isAsked)) return;
      this.#said = words;
      const message = `certificate reload failed, keeping the previous certificates: ${words}`;
      this.#log.write('error', message);
    }
  }
}
