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
import { isDeepStrictEqual } from 'node:util';
import {
  SystemError,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type Connection,
  type ListenHandler,
  type Membership,
  type Network,
  type RevokedName,
  type Secured,
  type Security,
  type TlsFacts,
} from '../../ports.ts';
import { connectionOver } from '../connection.ts';
import { listenOn, SOCKET_OPTIONS } from '../network.ts';
import { commonNameOf, isMember } from './certificate-files.ts';
import { notOfMember, type Credentials } from './credentials.ts';
import { rejectClient } from './first-bytes.ts';
import { CERTIFICATE_REQUIRED, handshakeError, isInPlainText } from './handshake-error.ts';
import { MemberProofs } from './member-proofs.ts';
import { nodeStack } from './node-stack.ts';
import { overTcp } from './over-tcp.ts';
import type { Handshake, TlsStack } from './tls-stack.ts';

/** How long to use plaintext for a member that did not speak TLS. */
const PLAIN_MS = 10_000;
const MEMBER: Secured = { isMember: true };
const OTHER: Secured = { isMember: false };

/** How the ports for clients treat client certificates. */
export interface ClientCertificates {
  /** `no`: none is requested. `optional`: one that is presented must be valid. */
  readonly required: 'no' | 'optional' | 'yes';
  /** Whether the common name is reported as `Secured.login`. */
  readonly logsIn: boolean;
}

export interface SecureNetworkOptions {
  /** For the same credentials. Default: `node:tls`. */
  readonly stack?: TlsStack | undefined;
  /** Default: optional, without a login. */
  readonly clients?: ClientCertificates;
  /** Whether members may use plaintext, during a migration to TLS. */
  readonly allowsPlain: boolean;
  /** Called for each rejected client. */
  readonly onRefused: (from: string, reason: string) => void;
}

export class SecureNetwork implements Network, Membership {
  readonly membership: Membership = this;
  readonly #plain: Network;
  readonly #credentials: Credentials;
  readonly #options: SecureNetworkOptions;
  readonly #stack: TlsStack;
  readonly #proofs: MemberProofs;
  /** By address: until when to connect to that member in plaintext. */
  readonly #plainUntilMs = new Map<string, number>();
  /** Open connections that have peer certificates, to recheck after a reload. */
  readonly #certified = new Set<Handshake>();
  /** Open plaintext connections to a port for members. A removal closes them. */
  readonly #uncertified = new Set<Connection>();
  #plainMembers = 0;
  #revoked: readonly RevokedName[] = [];

  constructor(plain: Network, credentials: Credentials, options: SecureNetworkOptions) {
    this.#plain = plain;
    this.#credentials = credentials;
    this.#options = options;
    this.#stack = options.stack ?? nodeStack(credentials);
    this.#proofs = new MemberProofs(credentials);
    credentials.onRenewed((trustsSame) => (trustsSame ? undefined : this.#closeUntrusted()));
  }

  get tls(): TlsFacts {
    const { expiresAtMs: certificateEndsMs, caExpiresAtMs: caEndsMs } = this.#credentials;
    const { own } = this.#credentials;
    const isRevoked = own !== undefined && this.#revocationOf(own) !== undefined;
    const { name: stack } = this.#stack;
    return { certificateEndsMs, caEndsMs, plainMembers: this.#plainMembers, isRevoked, stack };
  }

  revoke(revoked: readonly RevokedName[]): boolean {
    if (isDeepStrictEqual(revoked, this.#revoked)) return false;
    this.#revoked = revoked;
    for (const handshake of this.#certified) {
      if (this.#revocationOf(handshake.chain[0]) !== undefined) handshake.destroy();
    }
    for (const connection of this.#uncertified) connection.destroy();
    this.#plainUntilMs.clear();
    return true;
  }

  proofFor(bootId: string): string | undefined {
    return this.#proofs.make(bootId);
  }

  admits(peer: Secured | undefined, bootId: string, proof: string | undefined): boolean {
    if (this.#revoked.length === 0 || peer?.isMember === true) return true;
    const signer = proof === undefined ? undefined : this.#proofs.signerOf(proof, bootId);
    return signer !== undefined && isMember(signer) && this.#revocationOf(signer) === undefined;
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
    const accept = this.#stack.acceptor({
      requestsCertificate: this.#requestsCertificate(security),
      onSecure: (handshake) => this.#onSecure(handshake, handler, security),
      onFailed: ({ message }, from) => this.#refused(from, `the handshake failed: ${message}`),
      onPlain: (socket, received) => this.#onPlain(socket, received, handler, security),
    });
    const server = createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, accept);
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
    const shaking = this.#stack.connect(tcp, {
      onFailed: (error) => {
        // Some plaintext servers just close the connection. So does a member that is killed, and
        // after a removal it would refuse plaintext when it is back.
        const isReset = error.code === 'ECONNRESET' && this.#revoked.length === 0;
        const isPlain = isInPlainText(error) || isReset;
        if (this.#options.allowsPlain && isPlain) {
          this.#plainUntilMs.set(name, Date.now() + PLAIN_MS);
          attempt = this.#connectPlainly(address, handler);
        } else {
          handler.onError(handshakeError(error));
        }
      },
      onSecure: (handshake) => {
        this.#plainUntilMs.delete(name);
        const fault = this.#faultOf(handshake);
        const connection = fault === undefined ? this.#open(handshake, MEMBER) : undefined;
        if (connection !== undefined) {
          handler.onConnect(connection);
          return;
        }
        handshake.destroy();
        const message = fault ?? 'the connection was closed while connecting';
        handler.onError(new SystemError(fault === undefined ? 'ECONNRESET' : 'EPROTO', message));
      },
    });
    return {
      cancel: () => {
        attempt?.cancel();
        shaking.cancel();
      },
    };
  }

  #connectPlainly(address: Address, handler: ConnectHandler): ConnectAttempt {
    this.#plainMembers++;
    return this.#plain.connect(address, handler);
  }

  /** Why the server is not a valid cluster member; undefined if it is. */
  #faultOf({ chain, verifyError }: Handshake): string | undefined {
    const certificate = chain.at(0);
    if (certificate === undefined) return 'the server presented no certificate';
    if (verifyError !== undefined) return this.#credentials.refusalOf(certificate, verifyError);
    // A host name check would also accept a wildcard or a common name, which a user's certificate may have.
    return isMember(certificate) ? this.#revocationOf(certificate) : notOfMember(certificate);
  }

  #requestsCertificate(security: Security): boolean {
    const ignoresCertificates = security === 'clients' && this.#options.clients?.required === 'no';
    return this.#credentials.hasCa && !ignoresCertificates;
  }

  #onSecure(handshake: Handshake, handler: ListenHandler, security: Security): void {
    const caller = this.#verifyClient(handshake, security);
    if (typeof caller === 'string') {
      this.#refused(handshake.socket.remoteAddress, caller);
      handshake.reject(`-${caller === CERTIFICATE_REQUIRED ? 'NOAUTH' : 'ERR'} ${caller}\r\n`);
      return;
    }
    const connection = this.#open(handshake, caller);
    if (connection !== undefined) handler.onConnection(connection);
  }

  /** Returns the client's identity, or the reason to reject it. */
  #verifyClient({ chain, verifyError }: Handshake, security: Security): Secured | string {
    const certificate = chain.at(0);
    const clients = security === 'clients' ? this.#options.clients : undefined;
    if (certificate === undefined) {
      if (clients?.required === 'yes') return CERTIFICATE_REQUIRED;
      if (security !== 'members') return OTHER;
      return 'only cluster members may connect to this port, and no certificate was presented';
    }
    if (verifyError !== undefined) return this.#credentials.refusalOf(certificate, verifyError);
    if (isMember(certificate)) return this.#revocationOf(certificate) ?? MEMBER;
    if (security === 'members') return notOfMember(certificate);
    const login = clients?.logsIn === true ? commonNameOf(certificate) : undefined;
    return login === undefined ? OTHER : { ...OTHER, login };
  }

  #onPlain(socket: Socket, received: Uint8Array, handler: ListenHandler, security: Security): void {
    // On a port for members, a boot id is all that a removed machine would need.
    const isOpen = security === 'members' ? this.#revoked.length === 0 : security === 'everybody';
    if (isOpen && this.#options.allowsPlain) {
      this.#plainMembers++;
      const connection = connectionOver(socket, { received });
      if (connection === undefined) return;
      if (security === 'members') this.#uncertified.add(connection);
      socket.once('close', () => this.#uncertified.delete(connection));
      handler.onConnection(connection);
      return;
    }
    this.#refused(socket.remoteAddress, 'it does not speak TLS');
    rejectClient(socket, '-ERR this port speaks TLS\r\n');
  }

  #refused(from: string | undefined, reason: string): void {
    this.#options.onRefused(from ?? 'a disconnected client', reason);
  }

  #open(handshake: Handshake, secured: Secured): Connection | undefined {
    const connection = handshake.open(secured);
    if (connection !== undefined && handshake.chain.length > 0) {
      this.#certified.add(handshake);
      handshake.socket.once('close', () => this.#certified.delete(handshake));
    }
    return connection;
  }

  /** Closes connections whose certificate is revoked or whose CA is no longer trusted. */
  #closeUntrusted(): void {
    for (const handshake of this.#certified) {
      if (!this.#credentials.accepts(handshake.chain)) handshake.destroy();
    }
  }
}
