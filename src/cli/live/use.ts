/** Evidence that the user's command has used the cluster, from the members' command statistics. */
import { replyText } from '../../base/resp/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import { DEFAULT_TENANT } from '../../model/tenant.ts';
import { COMMANDS } from '../../node/commands/index.ts';
import { transportOf } from '../../sim/scenarios/service/transport.ts';
import type { LiveCluster } from './cluster.ts';

const TIMEOUT_MS = 2000;
const STATISTICS = /^cmdstat_([^:|]+)[^:]*:calls=(\d+),.*failed_calls=(\d+)/gm;
/** Members send none of these by themselves. */
const ON_DATA: ReadonlySet<string> = new Set(
  COMMANDS.filter(
    ({ name, flags }) =>
      flags.includes('write') || flags.includes('readonly') || /^(?:eval|fcall)/.test(name),
  ).map(({ name }) => name),
);
/** Only these count at a proxy too: it counts the others as it forwards them, also if they fail. */
const ON_CHANNELS = /^[ps]?(?:publish|subscribe)$/;

/** The successful commands of each process that answers, by its address and process ID. */
export type Successes = ReadonlyMap<string, number>;

export async function readSuccesses(cluster: LiveCluster): Promise<Successes> {
  const runtime = createRuntime({ log: { level: 'error' } });
  const infoOf = (address: Address) =>
    new Promise<string>((resolve) => {
      const route = { addresses: [address], user: DEFAULT_TENANT, secret: undefined };
      const transport = transportOf(runtime, { via: 'proxies', ...route });
      const end = (text = ''): void => transport.close(() => resolve(text));
      const request = ['INFO', 'server', 'commandstats'];
      transport.call(
        '',
        request,
        TIMEOUT_MS,
        (reply) => end(replyText(reply)),
        () => end(),
      );
    });
  const readings = (['node', 'proxy'] as const).flatMap((role) =>
    cluster.addresses(role).map(async (address): Promise<Array<[string, number]>> => {
      const info = await infoOf(address);
      const id = /^process_id:(\d+)/m.exec(info)?.[1];
      const counts = [...info.matchAll(STATISTICS)]
        .filter(([, name]) => (role === 'node' && ON_DATA.has(name)) || ON_CHANNELS.test(name))
        .map(([, , calls, failed]) => Number(calls) - Number(failed));
      const sum = counts.reduce((total, count) => total + count, 0);
      return id === undefined ? [] : [[`${address.port} ${id}`, sum]];
    }),
  );
  return new Map((await Promise.all(readings)).flat());
}

/** A lower bound: the counts of a process that has ended are lost. */
export function successesBetween(before: Successes, after: Successes): number {
  return [...after].reduce(
    (sum, [id, count]) => sum + Math.max(0, count - (before.get(id) ?? 0)),
    0,
  );
}
