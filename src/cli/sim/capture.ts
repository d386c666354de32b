/** Implements `sim capture`: reads a cluster for a while, with operations that a viewer may call. */
import { CachectlError, formatDuration, parseAddress } from '../../model/index.ts';
import type { ClusterStatus, PeerView } from '../../meta/admin/index.ts';
import { readLiveState, type Ask } from '../../tools/manifest/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import {
  captureScenario,
  TENANTS_MAX,
  type Counter,
  type ObservedPeer,
  type Sample,
  type Violations,
} from '../../sim/scenarios/capture/index.ts';
import type { ClusterTarget } from '../admin/cluster-target.ts';
import { identitiesOf } from '../admin/versions.ts';
import { stoppedProxies } from '../diagnostics/stopped-proxies.ts';
import { pause } from '../output/pause.ts';
import { progressBar, withProgress } from '../output/progress.ts';
import { isTransient } from '../output/repeatedly.ts';

const SAMPLE_EVERY_MS = 2500;
/** A node's report covers five seconds, so the first ones describe the time before the capture. */
const SETTLE_MS = 7500;

export async function capture(
  { ask, target }: { readonly ask: Ask; readonly target: ClusterTarget },
  durationMs: number,
  tenants: readonly string[],
  warn: (message: string) => void,
) {
  if (new Set(tenants).size > TENANTS_MAX) {
    const message = `--tenant names ${new Set(tenants).size} tenants, and the limit is ${TENANTS_MAX}`;
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint: 'Capture them in groups.' });
  }
  // Make the calls that can fail before the long measurement.
  const status = await ask('cluster.status', {});
  for (const name of tenants) await ask('tenant.show', { name });
  const { settings } = await ask('cluster.settings', {});
  const stopped = await stoppedProxies(ask, status, Date.now());
  const live = await withProgress('reading the cluster', async () => readLiveState(ask));
  const peers = await observePeers(status.peers, target);
  const shards = (await ask('shard.list', {})).shards.map(({ copies }) =>
    copies.filter(({ role }) => role !== 'learner').map(({ name }) => name),
  );
  const counters = countersOf(status);
  const down = new Set(status.nodes.filter(({ isAlive }) => !isAlive).map(({ name }) => name));
  const samples = await sampleFor(durationMs, async () => sample(ask, down), warn);
  const violations = await violationsOf(ask);
  return captureScenario(
    {
      status: { ...status, peers },
      stoppedProxies: stopped,
      shards,
      settings,
      live,
      counters,
      violations,
      samples,
      durationMs,
    },
    tenants,
  );
}

async function observePeers(
  peers: readonly PeerView[],
  target: ClusterTarget,
): Promise<ObservedPeer[]> {
  const identities = await identitiesOf(peers, target);
  return peers.map(({ address, isVoter }, i) => {
    const { zone, machine, store } = identities[i] ?? {};
    const host = parseAddress(address)?.host ?? address;
    return { host, isVoter, zone, machine, hasExternalStore: store !== undefined };
  });
}

/** Proxies enforce guardrails themselves. Their other errors come from nodes, which count them. */
function countersOf({ nodes, proxies = [] }: ClusterStatus): Counter[] {
  const of = (members: ClusterStatus['nodes']): Counter[] =>
    members.flatMap(({ name, errors = [] }) => errors.map((own) => ({ ...own, member: name })));
  return [...of(nodes), ...of(proxies).filter(({ code }) => code === 'GUARD')];
}

async function violationsOf(ask: Ask): Promise<Violations[]> {
  const { guardrails = [] } = (await unlessOlder(ask('guardrail.list', {}))) ?? {};
  return guardrails.flatMap(({ tenant, namespace, rule, mode, value, met }) => {
    if (mode !== 'enforce' || met === null) return [];
    const { count, sinceMs, lastMs } = met;
    return { tenant, namespace: namespace ?? undefined, rule, value, count, sinceMs, lastMs };
  });
}

/** @returns undefined if the meta peers run a release without the operation */
async function unlessOlder<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof CachectlError && error.code === 'ERR_CACHECTL_OLDER') return undefined;
    throw error;
  }
}

async function sampleFor(
  durationMs: number,
  take: () => Promise<Omit<Sample, 'atMs'>>,
  warn: (message: string) => void,
): Promise<Sample[]> {
  const startUs = clock.monotonicUs();
  const elapsedMs = (): number => (clock.monotonicUs() - startUs) / 1000;
  const samples: Sample[] = [];
  const errors: unknown[] = [];
  const progress = (): string =>
    `${progressBar(Math.min(1, elapsedMs() / durationMs))} measuring for ${formatDuration(durationMs)}`;
  await withProgress(progress, async () => {
    await pause(Math.min(SETTLE_MS, durationMs / 2));
    for (let leftMs = Infinity; leftMs > 0;) {
      leftMs = Math.floor(durationMs - elapsedMs());
      try {
        samples.push({ ...(await take()), atMs: elapsedMs() });
      } catch (error) {
        if (!isTransient(error)) throw error;
        errors.push(error);
      }
      await pause(Math.max(0, Math.min(SAMPLE_EVERY_MS, Math.ceil(durationMs - elapsedMs()))));
    }
  });
  if (samples.length === 0) throw errors[0];
  if (errors.length > 0) {
    warn(
      `the meta peers did not answer ${errors.length} of ${errors.length + samples.length} requests`,
    );
  }
  return samples;
}

async function sample(ask: Ask, down: ReadonlySet<string>): Promise<Omit<Sample, 'atMs'>> {
  const { tenants: usage } = await ask('cluster.usage', {});
  const counters = countersOf(await ask('cluster.status', {}));
  const listed = await unlessOlder(ask('workload.list', {}));
  const isComplete = listed?.silentNodes.every((name) => down.has(name)) ?? false;
  return { usage, counters, workloads: listed?.workloads ?? [], isComplete };
}
