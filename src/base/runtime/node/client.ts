/**
 * The client's subset of the real Runtime. It uses only Node's documented APIs, so it runs on every
 * supported Node version, and under the permission model with `--allow-net`.
 */
import { connect } from 'node:net';
import {
  isSocketPath,
  type Address,
  type ClientRuntime,
  type ConnectAttempt,
  type ConnectHandler,
} from '../ports.ts';
import { clock, timers } from './clock.ts';
import { createDisk } from './disk.ts';
import { random } from './random.ts';
import { SocketConnection, systemErrorOf } from './socket-connection.ts';

/** All connections read into this; it is free again when `onData` returns. */
const input = new Uint8Array(64 * 1024);

const KEEP_ALIVE_MS = 300_000;

export const clientRuntime: ClientRuntime = {
  clock,
  timers,
  random,
  network: { connect: connectTo },
  openDisk: createDisk,
  warn: (message) => process.emitWarning(message, 'CachectlWarning'),
};

/**
 * A global that holds a `ClientRuntime` for code that runs in the simulator. The symbol is
 * registered, because the client and the simulator may come from different packages.
 */
export const SIMULATED_RUNTIME = Symbol.for('cachectl.simulatedRuntime');

export function simulatedRuntime(): ClientRuntime | undefined {
  const globals: typeof globalThis & { [SIMULATED_RUNTIME]?: ClientRuntime } = globalThis;
  return globals[SIMULATED_RUNTIME];
}

function connectTo(address: Address, handler: ConnectHandler): ConnectAttempt {
  let connection: SocketConnection | undefined;
  const socket = connect({
    ...(isSocketPath(address.host)
      ? { path: address.host }
      : { host: address.host, port: address.port }),
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
    onread: {
      buffer: input,
      callback: (length, bytes) => {
        connection?.onRead(bytes, length);
        return true;
      },
    },
  });
  // Reading begins when the connection is started.
  socket.pause();
  const onError = (error: Error): void => handler.onError(systemErrorOf(error));
  socket.once('error', onError);
  socket.once('connect', () => {
    socket.removeListener('error', onError);
    connection = new SocketConnection(socket);
    handler.onConnect(connection);
  });
  return {
    cancel: () => {
      if (connection !== undefined) return;
      socket.removeListener('error', onError);
      socket.on('error', () => {});
      socket.destroy();
    },
  };
}
