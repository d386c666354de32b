/**
 * The network with TLS. A port detects TLS from a connection's first byte, so it can reject
 * plaintext with a clear error, and a cluster can switch to TLS one member at a time.
 *
 * - Peers are verified here, for all ports, and a rejected one is told why. OpenSSL would close the
 *   connection silently.
 * - While plaintext members are allowed, connections try TLS first. A member that answers in
 *   plaintext is connected to without TLS for a while.
 */
import type { X509Certificate } from 'node:crypto';
import { createServer, type Socket } from 'node:net';
import {
  connect as connectSecurely,
  createServer as createSecureServer,
  type TLSSocket,
} from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import {
  SystemError,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type ListenHandler,
  type Network,
  type RevokedName,
  type Secured,
  type Security,
  type TlsFacts,
} from '../../ports.ts';
import { connectionOver } from '../connection.ts';
import { listenOn, SOCKET_OPTIONS } from '../network.ts';
import { commonNameOf, isMember, MEMBER_NAME } from './certificate-files.ts';
import { notOfMember, type Credentials } from './credentials.ts';
import { firstBytesOf, isHandshake, rejectClient } from './first-bytes.ts';
import { CERTIFICATE_REQUIRED, handshakeError, isInPlainText } from './handshake-error.ts';
import { overTcp } from './over-tcp.ts';

const HANDSHAKE_MS = 10_000;
/** How long to use plaintext for a member that did not speak TLS. */
const PLAIN_MS = 10_000;
/**
 * An ALPN protocol that no server selects. Its CRLF makes a line-based plaintext server reply at
 * once instead of waiting for the end of the line.
 */
const LINE_END = 'cachectl\r\n';

/** How the ports for clients treat client certificates. */
export interface ClientCertificates {
  /** `no`: none is requested. `optional`: one that is presented must be valid. */
  readonly required: 'no' | 'optional' | 'yes';
  /** Whether the common name is reported as `Secured.login`. */
  readonly logsIn: boolean;
}

export interface SecureNetworkOptions {
  /** Default: optional, without a login. */
  readonly clients?: ClientCertificates;
  /** Whether members may use plaintext, during a migration to TLS. */
  readonly allowsPlain: boolean;
  /** Called for each rejected client. */
  readonly onRefused: (from: string, reason: string) => void;
}

export class SecureNetwork implements Network {
  readonly #plain: Network;
  readonly #credentials: Credentials;
  readonly #options: SecureNetworkOptions;
  /** By address: until when to connect to that member in plaintext. */
  readonly #plainUntilMs = new Map<string, number>();
  /** Open connections with their peer certificates, to recheck after a reload. */
  readonly #certified = new Map<TLSSocket, X509Certificate>();
  #plainMembers = 0;
  #revoked: readonly RevokedName[] = [];

  constructor(plain: Network, credentials: Credentials, options: SecureNetworkOptions) {
    this.#plain = plain;
    this.#credentials = credentials;
    this.#options = options;
    credentials.onRenewed((trustsSame) => (trustsSame ? undefined : this.#closeUntrusted()));
  }

  get tls(): TlsFacts {
    const { expiresAtMs: certificateEndsMs, caExpiresAtMs: caEndsMs } = this.#credentials;
    const { own } = this.#credentials;
    const isRevoked = own !== undefined && this.#revocationOf(own) !== undefined;
    return { certificateEndsMs, caEndsMs, plainMembers: this.#plainMembers, isRevoked };
  }

  revoke(revoked: readonly RevokedName[]): void {
    if (isDeepStrictEqual(revoked, this.#revoked)) return;
    this.#revoked = revoked;
    for (const [socket, certificate] of this.#certified) {
      if (this.#revocationOf(certificate) !== undefined) socket.destroy();
    }
  }

  #revocationOf(certificate: X509Certificate): string | undefined {
    if (this.#revoked.length === 0 || !isMember(certificate)) return undefined;
    const [own, fromMs] = [commonNameOf(certificate), certificate.validFromDate.getTime()];
    return this.#revoked.some(({ name, notBeforeMs }) => name === own && fromMs <= notBeforeMs)
      ? `the certificate 'CN=${own}' has been revoked: its machine was removed from the cluster`
      : undefined;
  }

  listen(address: Address, handler: ListenHandler, security: Security = 'plain'): void {
    if (security === 'plain') {
      this.#plain.listen(address, handler);
      return;
    }
    const credentials = this.#credentials;
    const ignoresCertificates = security === 'clients' && this.#options.clients?.required === 'no';
    const securely = createSecureServer({
      ...credentials.options,
      requestCert: credentials.hasCa && !ignoresCertificates,
      rejectUnauthorized: false,
      handshakeTimeout: HANDSHAKE_MS,
      allowHalfOpen: true,
    });
    credentials.onRenewed(() => securely.setSecureContext(credentials.options));
    securely.on('secureConnection', (socket) => this.#onSecure(socket, handler, security));
    securely.on('tlsClientError', (error, socket) => {
      this.#refused(socket, `the handshake failed: ${error.message}`);
      socket.destroy();
    });
    const server = createServer(SOCKET_OPTIONS, (socket) => {
      firstBytesOf(socket, (bytes) => {
        if (isHandshake(bytes)) {
          socket.unshift(bytes);
          securely.emit('connection', socket);
        } else {
          this.#onPlain(socket, bytes, handler, security);
        }
      });
    });
    listenOn(server, address, handler);
  }

  connect(address: Address, handler: ConnectHandler, security: Security = 'plain'): ConnectAttempt {
    if (security === 'plain') return this.#plain.connect(address, handler);
    const name = `${address.host} ${address.port}`;
    if (this.#options.allowsPlain && (this.#plainUntilMs.get(name) ?? 0) > Date.now()) {
      return this.#connectPlainly(address, handler);
    }
    const options = { ...SOCKET_OPTIONS, host: address.host, port: address.port };
    return overTcp(options, handler, (tcp) => this.#shakeHands(tcp, name, address, handler));
  }

  #shakeHands(
    tcp: Socket,
    name: string,
    address: Address,
    handler: ConnectHandler,
  ): ConnectAttempt {
    let attempt: ConnectAttempt | undefined;
    const socket = connectSecurely({
      socket: tcp,
      secureContext: this.#credentials.context,
      servername: MEMBER_NAME,
      ALPNProtocols: [LINE_END],
      rejectUnauthorized: false,
    });
    const onError = (error: NodeJS.ErrnoException): void => {
      // Some plaintext servers just close the connection.
      const isPlain = isInPlainText(error) || error.code === 'ECONNRESET';
      if (this.#options.allowsPlain && isPlain) {
        this.#plainUntilMs.set(name, Date.now() + PLAIN_MS);
        attempt = this.#connectPlainly(address, handler);
      } else {
        handler.onError(handshakeError(error));
      }
    };
    socket.once('error', onError);
    socket.once('secureConnect', () => {
      socket.removeListener('error', onError);
      this.#plainUntilMs.delete(name);
      const fault = this.#faultOf(socket, this.#certify(socket));
      const connection =
        fault === undefined
          ? connectionOver(socket, { secured: { isMember: true }, tcp })
          : undefined;
      if (connection !== undefined) {
        handler.onConnect(connection);
        return;
      }
      socket.on('error', () => {});
      socket.destroy();
      const message = fault ?? 'the connection was closed while connecting';
      handler.onError(new SystemError(fault === undefined ? 'ECONNRESET' : 'EPROTO', message));
    });
    return {
      cancel: () => {
        attempt?.cancel();
        socket.removeListener('error', onError);
        socket.on('error', () => {});
        if (socket.listenerCount('secureConnect') > 0) socket.destroy();
      },
    };
  }

  #connectPlainly(address: Address, handler: ConnectHandler): ConnectAttempt {
    this.#plainMembers++;
    return this.#plain.connect(address, handler);
  }

  /** Why the server is not a valid cluster member; undefined if it is. */
  #faultOf(socket: TLSSocket, certificate: X509Certificate | undefined): string | undefined {
    if (certificate === undefined) return 'the server presented no certificate';
    if (!socket.authorized) {
      return this.#credentials.refusalOf(certificate, String(socket.authorizationError));
    }
    // The host name check also accepts a wildcard or a common name, which a user's certificate may have.
    return isMember(certificate) ? this.#revocationOf(certificate) : notOfMember(certificate);
  }

  #onSecure(socket: TLSSocket, handler: ListenHandler, security: Security): void {
    const caller = this.#verifyClient(socket, security);
    if (typeof caller === 'string') {
      this.#refused(socket, caller);
      rejectClient(socket, `-${caller === CERTIFICATE_REQUIRED ? 'NOAUTH' : 'ERR'} ${caller}\r\n`);
      return;
    }
    const connection = connectionOver(socket, { secured: caller });
    if (connection !== undefined) handler.onConnection(connection);
  }

  /** Returns the client's identity, or the reason to reject it. */
  #verifyClient(socket: TLSSocket, security: Security): Secured | string {
    const certificate = this.#certify(socket);
    const clients = security === 'clients' ? this.#options.clients : undefined;
    if (certificate === undefined) {
      if (clients?.required === 'yes') return CERTIFICATE_REQUIRED;
      if (security !== 'members') return { isMember: false };
      return 'only cluster members may connect to this port, and no certificate was presented';
    }
    if (!socket.authorized) {
      return this.#credentials.refusalOf(certificate, String(socket.authorizationError));
    }
    if (isMember(certificate)) return this.#revocationOf(certificate) ?? { isMember: true };
    if (security === 'members') return notOfMember(certificate);
    const login = clients?.logsIn === true ? commonNameOf(certificate) : undefined;
    return { isMember: false, ...(login === undefined ? {} : { login }) };
  }

  #onPlain(socket: Socket, received: Buffer, handler: ListenHandler, security: Security): void {
    if (security !== 'clients' && this.#options.allowsPlain) {
      this.#plainMembers++;
      const connection = connectionOver(socket, { received });
      if (connection !== undefined) handler.onConnection(connection);
      return;
    }
    this.#refused(socket, 'it does not speak TLS');
    rejectClient(socket, '-ERR this port speaks TLS\r\n');
  }

  #refused(socket: Socket, reason: string): void {
    this.#options.onRefused(socket.remoteAddress ?? 'a disconnected client', reason);
  }

  /** Call it once for a socket: in some releases of Node.js 24, the first call consumes the chain. */
  #certify(socket: TLSSocket): X509Certificate | undefined {
    const certificate = socket.getPeerX509Certificate();
    if (certificate !== undefined) {
      this.#certified.set(socket, certificate);
      socket.once('close', () => this.#certified.delete(socket));
    }
    return certificate;
  }

  /** Closes connections whose certificate is revoked or whose CA is no longer trusted. */
  #closeUntrusted(): void {
    for (const [socket, certificate] of this.#certified) {
      if (!this.#credentials.accepts(certificate)) socket.destroy();
    }
  }
}
