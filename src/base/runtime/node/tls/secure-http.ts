/** Serves HTTPS on an HTTP server's port, optionally alongside plain HTTP. */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { createServer } from 'node:tls';
import type { Credentials } from './credentials.ts';
import { firstBytesOf, isHandshake, rejectClient } from './first-bytes.ts';

const REFUSAL =
  'HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n' +
  'This port speaks HTTPS.\n';

/** @param server its `connection` listeners are replaced */
export function serveHttps(
  server: Server,
  credentials: Credentials,
  { allowsPlain }: { readonly allowsPlain: boolean },
): void {
  const takers = server.listeners('connection');
  const take = (socket: Socket): void => {
    for (const taker of takers) taker.call(server, socket);
  };
  const securely = createServer(credentials.options, take);
  credentials.onRenewed(() => securely.setSecureContext(credentials.options));
  securely.on('tlsClientError', (_error, socket) => socket.destroy());
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    firstBytesOf(socket, (bytes) => {
      if (!isHandshake(bytes) && !allowsPlain) {
        rejectClient(socket, REFUSAL);
        return;
      }
      socket.unshift(bytes);
      if (isHandshake(bytes)) securely.emit('connection', socket);
      else take(socket);
    });
  });
}
