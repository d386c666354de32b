/**
 * The client network with TLS, using only Node's documented APIs. It is a separate module because
 * `node:tls` takes longer to load than the rest of a client.
 */
import { isIP, type Socket } from 'node:net';
import { connect, createSecureContext, type ConnectionOptions } from 'node:tls';
import type { Address, ClientRuntime, ConnectAttempt, ConnectHandler } from '../../ports.ts';
import { clientRuntime } from '../client.ts';
import { SocketConnection } from '../socket-connection.ts';
import { handshakeError } from './handshake-error.ts';
import { overTcp } from './over-tcp.ts';

const KEEP_ALIVE_MS = 300_000;

/** Certificates and keys, as PEM text or bytes. */
export type ClientTls = Pick<
  ConnectionOptions,
  'ca' | 'cert' | 'key' | 'servername' | 'checkServerIdentity'
>;

/** The client runtime with TLS connections. */
export function secureClientRuntime(tls: ClientTls): ClientRuntime {
  return {
    ...clientRuntime,
    network: { connect: (address, handler) => connectByTls(address, handler, tls) },
  };
}

function connectByTls(
  { host, port }: Address,
  handler: ConnectHandler,
  tls: ClientTls,
): ConnectAttempt {
  // Throws now if the certificates or the key are invalid.
  const secureContext = createSecureContext(tls);
  const options = {
    host,
    port,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
  };
  // Node sends no SNI unless it is told to, and SNI cannot be an address.
  const { servername = isIP(host) === 0 ? host : '' } = tls;
  return overTcp(options, handler, (tcp) =>
    shakeHands(tcp, { ...tls, host, servername, secureContext }, handler),
  );
}

function shakeHands(
  tcp: Socket,
  options: ConnectionOptions,
  handler: ConnectHandler,
): ConnectAttempt {
  const socket = connect({ ...options, socket: tcp });
  const onError = (error: Error): void => handler.onError(handshakeError(error));
  let isConnected = false;
  socket.once('error', onError);
  socket.once('secureConnect', () => {
    isConnected = true;
    socket.removeListener('error', onError);
    // Reading begins when the connection is started.
    socket.pause();
    const connection = new SocketConnection(socket, { isMember: false }, tcp);
    socket.on('data', (bytes: Buffer) => connection.onRead(bytes, bytes.length));
    handler.onConnect(connection);
  });
  return {
    cancel: () => {
      if (isConnected) return;
      socket.removeListener('error', onError);
      socket.on('error', () => {});
      socket.destroy();
    },
  };
}
