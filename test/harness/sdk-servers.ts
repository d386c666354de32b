/** The servers that the SDK is tested against. */
import { startNode } from './cachectl.ts';
import { redisServerIsMissing, startRedisServer } from './redis-server.ts';

/** Tests share a machine, so those that do not test timing use generous timeouts. */
export const CALM = { timeout: '10s', connectTimeout: '10s', onReadError: 'throw' } as const;

export interface Server extends AsyncDisposable {
  readonly port: number;
}

export const SERVERS: ReadonlyArray<readonly [name: string, start: () => Promise<Server>]> = [
  ['cachectl', async () => startNode()],
  ...(redisServerIsMissing() ? [] : [['redis-server', () => startRedisServer()] as const]),
];
