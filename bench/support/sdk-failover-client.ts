/**
 * A process with one cluster client under an open-loop load of reads and writes. It reports the
 * errors and delays that callers saw.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { z } from 'zod';
import { connect } from '../../src/sdk/connect.ts';
import type { Contender } from './sdk-contenders.ts';

export const noticedSchema = z.object({
  failedPercent: z.number(),
  /** The longest call. */
  waitMs: z.number(),
  /** The longest time that a key had no reply. */
  gapMs: z.number(),
});
export type Noticed = z.infer<typeof noticedSchema>;

const KEYS = Array.from({ length: 60 }, (_, number) => `key:${number}`);
const EVERY_MS = 50;
const HOST = '127.0.0.1';

async function openSdk(port: number, timeout?: string): Promise<Contender> {
  const options = timeout === undefined ? {} : { timeout };
  return connect({ seeds: [`${HOST}:${port}`], onReadError: 'throw', ...options });
}

export const CLUSTER_CLIENTS: Readonly<Record<string, (port: number) => Promise<Contender>>> = {
  cachectl: (port) => openSdk(port),
  "cachectl, `timeout: '3s'`": (port) => openSdk(port, '3s'),
  ioredis: async (port) => {
    const client = new Cluster([{ host: HOST, port }]);
    // Without a listener it would end the process.
    client.on('error', () => {});
    return client;
  },
  'node-redis': async (port) => {
    const client = createCluster({ rootNodes: [{ socket: { host: HOST, port } }] });
    client.on('error', () => {});
    await client.connect();
    return client;
  },
};

async function callFor(client: Contender, durationMs: number): Promise<Noticed> {
  const startedMs = performance.now();
  const answeredMs = new Map(KEYS.map((key) => [key, startedMs]));
  const inFlight = new Set<Promise<void>>();
  let calls = 0;
  let failed = 0;
  let waitMs = 0;
  let gapMs = 0;
  const call = async (key: string): Promise<void> => {
    const calledMs = performance.now();
    calls++;
    try {
      await (calls % 2 === 0 ? client.get(key) : client.set(key, 'value'));
      const nowMs = performance.now();
      gapMs = Math.max(gapMs, nowMs - (answeredMs.get(key) ?? 0));
      answeredMs.set(key, nowMs);
    } catch {
      failed++;
    }
    waitMs = Math.max(waitMs, performance.now() - calledMs);
  };
  while (performance.now() - startedMs < durationMs) {
    for (const key of KEYS) {
      const calling: Promise<void> = call(key).finally(() => inFlight.delete(calling));
      inFlight.add(calling);
    }
    await sleep(EVERY_MS);
  }
  await Promise.all(inFlight);
  return { failedPercent: (100 * failed) / calls, waitMs, gapMs };
}

if (process.send !== undefined) {
  const [, , name, port] = process.argv;
  const client = await CLUSTER_CLIENTS[name](Number(port));
  process.on('message', (durationMs) => {
    void callFor(client, Number(durationMs)).then((noticed) => process.send?.(noticed));
  });
  process.send('ready');
}
