/**
 * Lets libraries that intercept sockets, such as msw and nock, answer for hosts that are not
 * simulated. They use Node's real sockets without connecting them, so real traffic is refused one
 * level lower: at the TCP handle.
 */
import net from 'node:net';
import process from 'node:process';
import { fieldOf, invoke, objectOf, type Patches } from './context.ts';

/** The sockets that have been left to an interceptor. */
export const intercepted = new WeakSet<object>();

let isInstalled = false;

export const hasInterceptor = (): boolean => isInstalled;

/** Must come before the simulator's own replacement of `connect`. */
export function patchInterceptors(patches: Patches): void {
  isInstalled = !String(fieldOf(net.Socket.prototype, 'connect')).includes('lookupAndConnect');
  const binding = invoke(fieldOf(process, 'binding'), ['tcp_wrap'], process);
  const handles = objectOf(fieldOf(fieldOf(binding, 'TCP'), 'prototype'));
  for (const name of ['connect', 'connect6']) {
    patches.intercept(handles, name, ({ sandbox, args: [, host, port] }) => {
      throw sandbox.escape(`a connection to ${String(host)}:${String(port)}`, sandbox.hosts.hint);
    });
  }
  const close = fieldOf(handles, 'close');
  patches.intercept(handles, 'close', ({ sandbox, args: [callback], self }) => {
    invoke(close, [], self);
    process.nextTick(() => sandbox.guard(() => invoke(callback, [], self)));
  });
}
