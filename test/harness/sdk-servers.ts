/** The servers that the SDK is tested against. */
import { startCachectl } from './cachectl.ts';
import { redisServerIsMissing, startRedisServer } from './redis-server.ts';

/** Tests share a machine, so those that do not test timing use generous timeouts. */
export const CALM = { timeout: '10s', connectTimeout: '10s', onReadError: 'throw' } as const;

export interface Server extends AsyncDisposable {
  readonly port: number;
}

export async function startNode(): Promise<Server> {
  const started = startCachectl(['node', 'start', '--listen', '127.0.0.1:0']);
  const [, port] = await started.line(/serves .*:(\d+)/);
  return { port: Number(port), [Symbol.asyncDispose]: () => started[Symbol.asyncDispose]() };
}

export const SERVERS: ReadonlyArray<readonly [name: string, start: () => Promise<Server>]> = [
  ['cachectl', startNode],
  ...(redisServerIsMissing() ? [] : [['redis-server', () => startRedisServer()] as const]),
];
