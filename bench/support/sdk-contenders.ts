/** The clients that `npm run bench -- sdk` compares, each as its documentation says to use it. */
import { GlideClient } from '@valkey/valkey-glide';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { connect } from '../../src/sdk/connect.ts';

export interface Contender {
  get(key: string): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
}

const HOST = '127.0.0.1';
/** Far above any call's duration, because the machine may stall. */
const TIMEOUT_MS = 30_000;

async function openIoredis(port: number, enableAutoPipelining: boolean): Promise<Contender> {
  const client = new Redis({ host: HOST, port, enableAutoPipelining, lazyConnect: true });
  await client.connect();
  return client;
}

/** Ours first. */
export const CONTENDERS: Readonly<Record<string, (port: number) => Promise<Contender>>> = {
  cachectl: (port) =>
    connect({ seeds: [`${HOST}:${port}`], timeout: TIMEOUT_MS, onReadError: 'throw' }),
  ioredis: (port) => openIoredis(port, false),
  'ioredis, auto-pipelining': (port) => openIoredis(port, true),
  'node-redis': (port) => createClient({ socket: { host: HOST, port } }).connect(),
  'valkey-glide': (port) =>
    GlideClient.createClient({ addresses: [{ host: HOST, port }], requestTimeout: TIMEOUT_MS }),
};
