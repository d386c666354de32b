/** What `SecureNetwork` needs from an implementation of TLS. It decides itself whom to trust. */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { ConnectAttempt, Connection, Secured, TlsStackName } from '../../ports.ts';

export const HANDSHAKE_MS = 10_000;
/** Further certificates of a peer are not looked at after the handshake. */
export const CHAIN_LENGTH_MAX = 9;
/**
 * An ALPN protocol that no server selects. Its CRLF makes a line-based plaintext server reply at
 * once instead of waiting for the end of the line.
 */
export const LINE_END = 'cachectl\r\n';

/** A connection whose handshake is complete. Call one of `open`, `reject` and `destroy` at once. */
export interface Handshake {
  /** For its addresses and its `close` event only. */
  readonly socket: Socket;
  /** The certificates that the peer has presented, its own first. */
  readonly chain: readonly X509Certificate[];
  /** OpenSSL's name for why it does not trust them, such as `CERT_REVOKED`. */
  readonly verifyError: string | undefined;
  /** Undefined if the peer has already disconnected. */
  open(secured: Secured): Connection | undefined;
  /** Sends the message, and closes. */
  reject(message: string): void;
  /** May be called at any later time too. */
  destroy(): void;
}

export interface HandshakeHandler {
  onSecure(handshake: Handshake): void;
  /** @param error has the `code` that `node:tls` would give it */
  onFailed(error: NodeJS.ErrnoException, from: string | undefined): void;
}

export interface AcceptHandler extends HandshakeHandler {
  readonly requestsCertificate: boolean;
  /** The client's first bytes are not TLS. */
  onPlain(socket: Socket, received: Uint8Array): void;
}

export interface TlsStack {
  readonly name: TlsStackName;
  /** Returns the function that takes a port's new sockets, which must be paused. */
  acceptor(handler: AcceptHandler): (tcp: Socket) => void;
  /** Starts a handshake with a member. The socket must be connected and paused. */
  connect(tcp: Socket, handler: HandshakeHandler): ConnectAttempt;
}
