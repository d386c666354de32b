/**
 * Event loop lag, under the metrics library's names. The library's own collector wakes an idle
 * process a hundred times a second, and recomputes all its statistics at each scrape.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { Gauge, type Registry } from '@prometheus-io/client';

const FIGURES = ['min', 'max', 'mean', 'stddev', 'p50', 'p90', 'p99'] as const;

/** Replaces the library's metrics in `registry`. Each scrape resets the statistics. */
export function measureLoopLag(registry: Registry): void {
  const turns = monitorEventLoopDelay({ samplePerIteration: true });
  turns.enable();
  const next = 'nodejs_eventloop_lag_seconds';
  registry.removeSingleMetric(next);
  const lag = new Gauge({
    name: next,
    help: 'Event loop lag, measured at the previous scrape.',
    registers: [registry],
    collect: () => {
      const askedMs = performance.now();
      setImmediate(() => lag.set((performance.now() - askedMs) / 1000));
    },
  });
  let seconds = new Map<string, number>();
  for (const figure of FIGURES) {
    const name = `nodejs_eventloop_lag_${figure}_seconds`;
    registry.removeSingleMetric(name);
    const gauge = new Gauge({
      name,
      help: `Event loop delay since the last scrape: ${figure}.`,
      registers: [registry],
      collect: () => {
        // Gauges are collected in order, so the first takes the snapshot for all.
        if (figure === 'min') seconds = secondsOf(turns);
        gauge.set(seconds.get(figure) ?? 0);
      },
    });
  }
}

function secondsOf(turns: ReturnType<typeof monitorEventLoopDelay>): Map<string, number> {
  const { count, min, max, mean, stddev } = turns;
  const [p50, p90, p99] = [50, 90, 99].map((percent) => turns.percentile(percent));
  turns.reset();
  if (count === 0) return new Map();
  const figures = Object.entries({ min, max, mean, stddev, p50, p90, p99 });
  return new Map(figures.map(([figure, nanoseconds]) => [figure, nanoseconds / 1e9]));
}
