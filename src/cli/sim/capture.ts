/** What `sim capture` does: reads a cluster for a while, with operations that a viewer may call. */
import { CachectlError, formatDuration } from '../../model/index.ts';
import { readLiveState, type Ask } from '../../tools/manifest/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import { captureScenario, TENANTS_MAX, type Sample } from '../../sim/scenarios/capture/index.ts';
import { stoppedProxies } from '../diagnostics/stopped-proxies.ts';
import { pause } from '../output/pause.ts';
import { progressBar, withProgress } from '../output/progress.ts';
import { isTransient } from '../output/repeatedly.ts';

const SAMPLE_EVERY_MS = 2500;
/** A node's report covers five seconds, so the first ones describe the time before the capture. */
const SETTLE_MS = 7500;

export async function capture(
  ask: Ask,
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
  const down = new Set(status.nodes.filter(({ isAlive }) => !isAlive).map(({ name }) => name));
  const samples = await sampleFor(durationMs, async () => sample(ask, down), warn);
  return captureScenario(
    { status, stoppedProxies: stopped, settings, live, samples, durationMs },
    tenants,
  );
}

async function sampleFor(
  durationMs: number,
  take: () => Promise<Sample>,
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
        samples.push(await take());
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

async function sample(ask: Ask, down: ReadonlySet<string>): Promise<Sample> {
  const { tenants: usage } = await ask('cluster.usage', {});
  try {
    const { workloads, silentNodes } = await ask('workload.list', {});
    return { usage, workloads, isComplete: silentNodes.every((name) => down.has(name)) };
  } catch (error) {
    if (!(error instanceof CachectlError) || error.code !== 'ERR_CACHECTL_OLDER') throw error;
    return { usage, workloads: [], isComplete: false };
  }
}
