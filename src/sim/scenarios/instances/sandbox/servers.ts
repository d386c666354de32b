/**
 * Lets a `net.Server`, and so an HTTP server, listen on its instance's simulated address. The host
 * that it names is ignored.
 */
import { AsyncResource } from 'node:async_hooks';
import net from 'node:net';
import tls from 'node:tls';
import type { Listener } from '../../../../base/runtime/index.ts';
import { fieldOf, invoke, type Patches } from './context.ts';
import type { HostConnection, Sandbox } from './sandbox.ts';
import { Transport } from './transport.ts';

const EPHEMERAL_PORT_FIRST = 32_768;

export function patchServers(patches: Patches): void {
  patches.intercept(net.Server.prototype, 'listen', ({ sandbox, args, self }) => {
    if (!(self instanceof net.Server)) throw new TypeError('listen needs a server');
    if (self instanceof tls.Server) {
      throw sandbox.escape('a TLS server', 'The simulated network has no TLS: serve plain HTTP');
    }
    const [first] = args;
    const given =
      typeof first === 'object' ? (fieldOf(first, 'path') ?? fieldOf(first, 'port')) : first;
    const wanted = typeof given === 'function' ? 0 : Number(given ?? 0);
    if (Number.isNaN(wanted)) {
      throw sandbox.escape(`a server on the socket ${String(given)}`, 'Listen on a port');
    }
    const callback = args.at(-1);
    if (typeof callback === 'function') self.once('listening', () => invoke(callback, [], self));
    let free = EPHEMERAL_PORT_FIRST;
    while (sandbox.ports.has(free)) free += 1;
    if (sandbox.admit()) listen(sandbox, self, wanted || free);
    return self;
  });
}

function listen(sandbox: Sandbox, server: net.Server, port: number): void {
  if (sandbox.ports.has(port)) {
    const error = new Error(`listen EADDRINUSE: address already in use :::${port}`);
    process.nextTick(() =>
      server.emit('error', Object.assign(error, { code: 'EADDRINUSE', port })),
    );
    return;
  }
  const scope = new AsyncResource('VirtualServer');
  const hold = sandbox.hold(`a server on port ${port}`);
  let listener: Listener | undefined;
  sandbox.ports.add(port);
  // Node.js uses no more of a handle for `address`, `close`, `listening` and `unref`.
  const handle = {
    getsockname(address: object): number {
      Object.assign(address, { address: '0.0.0.0', family: 'IPv4', port });
      return 0;
    },
    ref: () => (hold.isReferenced = true),
    unref: () => (hold.isReferenced = false),
    close(): void {
      hold.release();
      sandbox.ports.delete(port);
      if (sandbox.isAlive) listener?.close(() => {});
    },
  };
  hold.isReferenced = fieldOf(server, '_unref') !== true;
  Object.assign(server, { _handle: handle });
  sandbox.hosts.listen(sandbox, port, {
    onListening(own) {
      listener = own;
      if (server.listening) scope.runInAsyncScope(() => server.emit('listening'));
      else own.close(() => {});
    },
    onConnection: (connection) => scope.runInAsyncScope(() => accept(sandbox, server, connection)),
    onError: (error) => scope.runInAsyncScope(() => server.emit('error', error)),
  });
}

function accept(sandbox: Sandbox, server: net.Server, connection: HostConnection): void {
  const peer = sandbox.hosts.find(connection.remote.host);
  if (peer === undefined || !server.listening) {
    connection.reset();
    return;
  }
  const socket = new net.Socket({ allowHalfOpen: fieldOf(server, 'allowHalfOpen') === true });
  new Transport(sandbox, socket, peer, connection.remote.port).attach(connection);
  // The socket counts itself off when it closes, which `server.close` waits for.
  Object.assign(socket, { server, _server: server });
  Object.assign(server, { _connections: Number(fieldOf(server, '_connections')) + 1 });
  server.emit('connection', socket);
}
