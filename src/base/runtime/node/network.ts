/** TCP and Unix sockets. TCP connections have Nagle's algorithm off and keep-alive probes on. */
import { connect, createServer, type Server, type Socket } from 'node:net';
import {
  isSocketPath,
  SystemError,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type ListenAddress,
  type ListenHandler,
  type Listener,
  type Network,
} from '../ports.ts';
import { bindHostOf } from './bind-host.ts';
import { connectionOver, toSystemError } from './connection.ts';
import { listenOnSocket } from './unix-socket.ts';

/** Connections that wait to be accepted; the kernel caps it at its own limit. */
const BACKLOG = 4096;
const KEEP_ALIVE_MS = 300_000;

/** For all of a node's sockets. */
export const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_MS,
} as const;

/** Whether to listen with `SO_REUSEPORT`, so that the kernel spreads clients over processes. */
export const listening = { isShared: false };

export const network: Network = {
  listen(address: ListenAddress, handler: ListenHandler): void {
    const origin = isSocketPath(address.host) ? { socketPath: address.host } : {};
    const server = createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true });
    server.on('connection', (socket) => {
      const connection = connectionOver(socket, origin);
      if (connection !== undefined) handler.onConnection(connection);
    });
    listenOn(server, address, handler);
  },

  connect(address: Address, handler: ConnectHandler): ConnectAttempt {
    const { host, port } = address;
    const socket = connect({
      ...SOCKET_OPTIONS,
      ...(isSocketPath(host) ? { path: host } : { host, port }),
    });
    // Pause so that the socket does not start reading: the connection does that.
    socket.pause();
    const onError = (error: NodeJS.ErrnoException): void => handler.onError(toSystemError(error));
    socket.once('error', onError);
    socket.once('connect', () => {
      socket.removeListener('error', onError);
      onConnected(socket, address, handler);
    });
    return {
      cancel: () => {
        if (!socket.connecting) return;
        socket.removeListener('error', onError);
        socket.on('error', () => {});
        socket.destroy();
      },
    };
  },
};

/** The caller handles the server's `connection` events. */
export function listenOn(server: Server, address: ListenAddress, handler: ListenHandler): void {
  server.on('error', (error) => handler.onError(toSystemError(error)));
  const { host, port, mode, isIpv6Only: ipv6Only = false } = address;
  const onListening = (): void => handler.onListening(listenerOver(server));
  if (isSocketPath(host)) {
    listenOnSocket(server, { path: host, mode, backlog: BACKLOG }, onListening);
    return;
  }
  // An ephemeral port is never shared.
  const reusePort = listening.isShared && port !== 0;
  const bindHost = ipv6Only ? host : bindHostOf(host);
  server.listen({ host: bindHost, port, backlog: BACKLOG, reusePort, ipv6Only }, onListening);
}

function onConnected(socket: Socket, { host }: Address, handler: ConnectHandler): void {
  const connection = connectionOver(socket, isSocketPath(host) ? { socketPath: host } : {});
  if (connection === undefined) {
    handler.onError(new SystemError('ECONNRESET', 'the connection was closed while connecting'));
  } else {
    handler.onConnect(connection);
  }
}

function listenerOver(server: Server): Listener {
  const bound = server.address();
  const address =
    bound === null || typeof bound === 'string'
      ? { host: bound ?? '', port: 0 }
      : { host: bound.address, port: bound.port };
  return {
    address,
    close: (done) => {
      // The port is free at once; the server's own callback would wait for all connections.
      server.close();
      setImmediate(done);
    },
  };
}
