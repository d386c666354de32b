/** Connects by TCP first and then starts TLS, because Node can only reset a TCP socket. */
import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';
import type { ConnectAttempt, ConnectHandler } from '../../ports.ts';
import { handshakeError } from './handshake-error.ts';

export function overTcp(
  options: TcpNetConnectOpts,
  handler: ConnectHandler,
  secure: (tcp: Socket) => ConnectAttempt,
): ConnectAttempt {
  const tcp = connect(options);
  // The TLS stack begins to read.
  tcp.pause();
  const onError = (error: Error): void => handler.onError(handshakeError(error));
  let handshake: ConnectAttempt | undefined;
  tcp.once('error', onError);
  tcp.once('connect', () => {
    tcp.removeListener('error', onError);
    tcp.on('error', () => {});
    handshake = secure(tcp);
    handler.onAccepted?.();
  });
  return {
    cancel: () => {
      if (handshake !== undefined) {
        handshake.cancel();
        return;
      }
      tcp.removeListener('error', onError);
      tcp.on('error', () => {});
      tcp.destroy();
    },
  };
}
