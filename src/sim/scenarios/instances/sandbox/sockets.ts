/**
 * Leads the connections and DNS lookups of instances to the simulated network.
 *
 * The simulated cluster has no TLS, so `tls.connect` returns a plain socket.
 */
import dns from 'node:dns';
import net from 'node:net';
import tls from 'node:tls';
import { fieldOf, invoke, objectOf, type Call, type Patches } from './context.ts';
import { hasInterceptor, intercepted } from './interceptors.ts';
import { SHARED_CLIENT, type Host, type Sandbox } from './sandbox.ts';
import { Transport } from './transport.ts';

const LOOPBACK = /^(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[?::1?\]?)$/;

/** A loopback address is the instance's own, if it listens on that port. */
export const hostOf = (
  { hosts, name, ports }: Sandbox,
  host: string,
  port: number,
): Host | undefined => hosts.find(LOOPBACK.test(host) && ports.has(port) ? name : host);

export function patchSockets(patches: Patches): void {
  patches.intercept(net.Socket.prototype, 'connect', ({ sandbox, args, self, real }) => {
    if (!(self instanceof net.Socket)) throw new TypeError('connect needs a socket');
    // `net.connect` passes its arguments as one array.
    if (!isForInterceptor(sandbox, args.flat()))
      return connect(sandbox, self, args.flat(), 'connect');
    intercepted.add(self);
    return real();
  });
  patches.intercept(tls, 'connect', ({ sandbox, args, real }) => {
    if (isForInterceptor(sandbox, args)) return real();
    const socket = Object.assign(new net.Socket(), { encrypted: true, authorized: true });
    socket.once('connect', () => socket.emit('secureConnect'));
    return connect(sandbox, socket, args, 'secureConnect');
  });
  // Simulated sockets have their own methods, so these are reached only by real ones.
  for (const name of ['_write', '_writev']) {
    patches.intercept(net.Socket.prototype, name, ({ sandbox, self, real }) => {
      const isUnconnected =
        hasInterceptor() &&
        (fieldOf(self, 'remotePort') === undefined || intercepted.has(objectOf(self)));
      if (self === process.stdout || self === process.stderr || isUnconnected) return real();
      const peer = ['remoteAddress', 'remotePort'].map((field) => fieldOf(self, field)).join(':');
      throw sandbox.escape(
        `a connection to ${peer} that was opened outside the run`,
        SHARED_CLIENT,
      );
    });
  }
  patches.intercept(dns, 'lookup', (call) => {
    const found = lookup(call);
    const results = Array.isArray(found) ? [found] : [found.address, found.family];
    process.nextTick(() => invoke(call.args.at(-1), [null, ...results]));
  });
  patches.intercept(dns.promises, 'lookup', (call) => Promise.resolve(lookup(call)));
  for (const owner of [
    dns,
    dns.promises,
    dns.Resolver.prototype,
    dns.promises.Resolver.prototype,
  ]) {
    for (const name of Object.keys(dns).filter((key) =>
      /^(?:resolve|reverse|lookupService)/.test(key),
    )) {
      patches.intercept(owner, name, ({ sandbox, args }) => {
        throw sandbox.escape(`dns.${name}(${String(args[0])})`, sandbox.hosts.hint);
      });
    }
  }
}

function lookup({ sandbox, args: [host, options] }: Call): dns.LookupAddress | dns.LookupAddress[] {
  const name = String(host);
  const address = LOOPBACK.test(name) ? '127.0.0.1' : sandbox.hosts.find(name)?.ip;
  if (address === undefined) throw sandbox.escape(`dns.lookup(${name})`, sandbox.hosts.hint);
  const result = { address, family: 4 };
  return fieldOf(options, 'all') === true ? [result] : result;
}

/** @param args `(options, listener?)`, `(port, host?, options?, listener?)` or `(path, listener?)` */
function destinationOf(sandbox: Sandbox, args: readonly unknown[]) {
  const [first, second] = args;
  const options = args.find((arg) => typeof arg === 'object');
  const place = first === options ? (fieldOf(options, 'path') ?? fieldOf(options, 'port')) : first;
  const given = typeof second === 'string' ? second : fieldOf(options, 'host');
  const host = typeof given === 'string' ? given : 'localhost';
  const port = Number(place);
  const isPath = Number.isNaN(port);
  const target = isPath ? undefined : hostOf(sandbox, host, port);
  return { options, port, isPath, target, address: isPath ? String(place) : `${host}:${port}` };
}

function isForInterceptor(sandbox: Sandbox, args: readonly unknown[]): boolean {
  const { target, isPath } = destinationOf(sandbox, args);
  return hasInterceptor() && target === undefined && !isPath;
}

function connect(
  sandbox: Sandbox,
  socket: net.Socket,
  args: readonly unknown[],
  event: string,
): net.Socket {
  const { options, port, target, address } = destinationOf(sandbox, args);
  if (target === undefined) throw sandbox.escape(`a connection to ${address}`, sandbox.hosts.hint);
  const listener = args.at(-1);
  if (typeof listener === 'function') socket.once(event, () => invoke(listener, [], socket));
  new Transport(sandbox, socket, target, port).open();
  if (fieldOf(options, 'keepAlive') === true) {
    socket.setKeepAlive(true, Number(fieldOf(options, 'keepAliveInitialDelay') ?? 0));
  }
  return socket;
}
