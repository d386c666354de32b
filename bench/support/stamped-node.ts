/** The node of `percentiles.ts`: as `cachectl node start` runs one, on a network that takes times. */
import { createHistogram } from 'node:perf_hooks';
import { runNode, runNodeHttp } from '../../src/cli/serve/running-node.ts';
import { startNodeHttp } from '../../src/observe/http/node-server.ts';
import { network } from '../../src/base/runtime/node/network.ts';
import { StampedNetwork } from './stamped-network.ts';

/** What the node's process is asked for. */
export type Ask = 'forget' | 'tell';

export interface Ports {
  readonly port: number;
  readonly httpPort: number;
}

export const SHARES = [0.5, 0.95, 0.99, 0.999] as const;

/** By the share: the time at the socket that so many had at most, in microseconds. */
export interface Told {
  readonly get: readonly number[];
  readonly set: readonly number[];
}

const MEMORY_BYTES = 512 * 1024 * 1024;
/** In tenths of a microsecond: an hour. */
const TENTHS_MAX = 36_000_000_000;

async function serve(): Promise<void> {
  const [get, set] = [0, 1].map(() => createHistogram({ highest: TENTHS_MAX, figures: 3 }));
  const stamped = new StampedNetwork(network, (isWrite, tookUs) => {
    (isWrite ? set : get).record(Math.max(1, Math.round(tookUs * 10)));
  });
  const listen = { host: '127.0.0.1', port: 0 };
  const alone = await runNode(
    { listen, settings: { memoryBytes: MEMORY_BYTES } },
    { log: { level: 'warn' }, network: stamped },
  );
  const { node, http } = await runNodeHttp(alone, await startNodeHttp({ listen }), {
    token: undefined,
    version: 'bench',
  });
  process.on('message', (ask: Ask) => {
    const [gets, sets] = [get, set].map((times) =>
      SHARES.map((share) => times.percentile(share * 100) / 10),
    );
    if (ask === 'forget') for (const times of [get, set]) times.reset();
    process.send?.({ get: gets, set: sets } satisfies Told);
  });
  process.on('disconnect', () => process.exit());
  process.send?.({ port: node.address.port, httpPort: http?.port ?? 0 } satisfies Ports);
}

if (import.meta.main) await serve();
