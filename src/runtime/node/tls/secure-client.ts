/**
 * The network of clients that speak TLS, by Node's documented interfaces alone. A file of its own, since
 * Node's TLS takes longer to load than all else that a client has.
 */
import { isIP, type Socket } from 'node:net';
import { connect, createSecureContext, type ConnectionOptions } from 'node:tls';
import type { Address, ClientRuntime, ConnectAttempt, ConnectHandler } from '../../ports.ts';
import { clientRuntime } from '../client.ts';
import { SocketConnection } from '../socket-connection.ts';
import { handshakeError } from './handshake-error.ts';
import { overTcp } from './over-tcp.ts';

const KEEP_ALIVE_MS = 300_000;

/** Certificates and keys as text that begins with `-----BEGIN`, or as bytes. */
export type ClientTls = Pick<
  ConnectionOptions,
  'ca' | 'cert' | 'key' | 'servername' | 'checkServerIdentity'
>;

/** What of the real Runtime a client needs that speaks TLS. */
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
  // What is wrong with the certificates or the key is thrown now.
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
    // It begins to read when the connection is started.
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
