/**
 * Chooses the loopback ports of a live cluster.
 *
 * They are below the ephemeral range, so that no outgoing connection takes the port of a member
 * that is down. A run locks a block of ports by listening on its first one, so concurrent runs
 * never share a port.
 */
import { createServer, type Server } from 'node:net';
import { CachectlError } from '../../model/errors.ts';

export const HOST = '127.0.0.1';
const RANGE = { from: 20_000, to: 32_768 };
const BLOCK = 32;

export interface Ports {
  readonly free: readonly number[];
  release(): void;
}

/** @throws {CachectlError} `ERR_CACHECTL_LISTEN` */
export async function reservePorts(count: number): Promise<Ports> {
  const locks: Server[] = [];
  const free: number[] = [];
  const release = (): void => locks.splice(0).forEach((lock) => lock.close());
  for (let first = RANGE.to - BLOCK; first >= RANGE.from && free.length < count; first -= BLOCK) {
    const lock = await listen(first);
    if (lock === undefined) continue;
    locks.push(lock);
    for (let port = first + 1; port < first + BLOCK && free.length < count; port++) {
      const probe = await listen(port);
      if (probe === undefined) continue;
      await new Promise((resolve) => probe.close(resolve));
      free.push(port);
    }
  }
  if (free.length === count) return { free, release };
  release();
  const message = `cannot find ${count} free ports on ${HOST} between ${RANGE.from} and ${RANGE.to}`;
  throw new CachectlError('ERR_CACHECTL_LISTEN', message);
}

/** Undefined if the port is in use. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.on('error', () => resolve(undefined));
    server.listen(port, HOST, () => resolve(server));
  });
}
