/** TLS by `node:tls`, which works on every platform. */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { connectionOver } from '../connection.ts';
import { MEMBER_NAME } from './certificate-files.ts';
import type { Credentials } from './credentials.ts';
import { firstBytesOf, isHandshake, rejectClient } from './first-bytes.ts';
import {
  CHAIN_LENGTH_MAX,
  HANDSHAKE_MS,
  LINE_END,
  type Handshake,
  type TlsStack,
} from './tls-stack.ts';

export function nodeStack(credentials: Credentials): TlsStack {
  return {
    name: 'node',
    acceptor(handler) {
      const server = createServer({
        ...credentials.options,
        requestCert: handler.requestsCertificate,
        rejectUnauthorized: false,
        handshakeTimeout: HANDSHAKE_MS,
        allowHalfOpen: true,
      });
      credentials.onRenewed(() => server.setSecureContext(credentials.options));
      server.on('secureConnection', (socket) => handler.onSecure(handshakeOf(socket)));
      server.on('tlsClientError', (error, socket) => {
        handler.onFailed(error, socket.remoteAddress);
        socket.destroy();
      });
      return (tcp) =>
        firstBytesOf(tcp, (bytes) => {
          if (!isHandshake(bytes)) {
            handler.onPlain(tcp, bytes);
            return;
          }
          tcp.unshift(bytes);
          server.emit('connection', tcp);
        });
    },
    connect(tcp, handler) {
      const socket = connect({
        socket: tcp,
        secureContext: credentials.context,
        servername: MEMBER_NAME,
        ALPNProtocols: [LINE_END],
        rejectUnauthorized: false,
      });
      const onError = (error: Error): void => handler.onFailed(error, tcp.remoteAddress);
      socket.once('error', onError);
      socket.once('secureConnect', () => {
        socket.removeListener('error', onError);
        handler.onSecure(handshakeOf(socket, tcp));
      });
      return {
        cancel: () => {
          socket.removeListener('error', onError);
          socket.on('error', () => {});
          if (socket.listenerCount('secureConnect') > 0) socket.destroy();
        },
      };
    },
  };
}

function handshakeOf(socket: TLSSocket, tcp?: Socket): Handshake {
  return {
    socket,
    chain: chainOf(socket),
    verifyError: socket.authorized ? undefined : String(socket.authorizationError),
    open: (secured) => connectionOver(socket, { secured, tcp }),
    reject: (message) => rejectClient(socket, message),
    destroy: () => void socket.on('error', () => {}).destroy(),
  };
}

/** Call it once for a socket: in some releases of Node.js 24, the first call consumes the chain. */
function chainOf(socket: TLSSocket): X509Certificate[] {
  const chain: X509Certificate[] = [];
  let next = socket.getPeerX509Certificate();
  while (next !== undefined && !chain.includes(next) && chain.length < CHAIN_LENGTH_MAX) {
    chain.push(next);
    next = next.issuerCertificate;
  }
  return chain;
}
