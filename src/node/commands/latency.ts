/** `LATENCY`: latency events and per-command histograms. */
import {
  writeArrayHeader,
  writeBulkText,
  writeInteger,
  writeMapHeader,
  writeVerbatim,
} from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import type { LatencySample, LatencySeries } from '../observability/latency-monitor.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { sparkline } from './algorithms/sparkline.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'server';

function latest(call: Call, node: NodeParts): void {
  const all = node.latency.all();
  writeArrayHeader(call.out, all.length);
  for (const { event, samples, maxMs } of all) {
    const last = samples[samples.length - 1];
    writeArrayHeader(call.out, 4);
    writeBulkText(call.out, event);
    writeInteger(call.out, last.atSeconds);
    writeInteger(call.out, last.latencyMs);
    writeInteger(call.out, maxMs);
  }
}

function history(call: Call, node: NodeParts): void {
  const samples = node.latency.series(call.text(2))?.samples ?? [];
  writeArrayHeader(call.out, samples.length);
  for (const { atSeconds, latencyMs } of samples) {
    writeArrayHeader(call.out, 2);
    writeInteger(call.out, atSeconds);
    writeInteger(call.out, latencyMs);
  }
}

function reset(call: Call, node: NodeParts): void {
  const events = Array.from({ length: call.count - 2 }, (_, index) => call.text(index + 2));
  writeInteger(call.out, node.latency.reset(events));
}

const RULE = '-'.repeat(80);

function graph(call: Call, node: NodeParts): void {
  const series = node.latency.series(call.text(2));
  if (series === undefined) {
    call.fail(`ERR No samples available for event '${call.quoted(2)}'`);
    return;
  }
  const { event, samples, maxMs } = series;
  const values = samples.map(({ latencyMs }) => latencyMs);
  const nowSeconds = Math.floor(call.nowMs / 1000);
  const title =
    `${event} - high ${Math.max(...values)} ms, low ${Math.min(...values)} ms ` +
    `(all time high ${maxMs} ms)`;
  const lines = sparkline(
    samples.map(({ atSeconds, latencyMs }) => ({
      value: latencyMs,
      label: age(nowSeconds - atSeconds),
    })),
  );
  writeVerbatim(call.out, 'txt', `${title}\n${RULE}\n${lines}`, call.version);
}

function age(seconds: number): string {
  if (seconds < 60) return `${seconds}s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)}h`;
  return `${Math.floor(seconds / 86_400)}d`;
}

const ADVICE: Readonly<Record<LatencySeries['event'], string>> = {
  command:
    'See SLOWLOG GET for the commands themselves: large values, MGET or DEL of many keys, ' +
    'patterns with many stars.',
  'fast-command':
    'Cheap commands were slow, so the process was not getting CPU time. Look for other ' +
    'load on its core, swapping, and a host that overcommits.',
  'expire-cycle':
    'An expiry cycle was slow; many keys that expire together cause many ' +
    'such cycles. Add jitter to their TTLs.',
  'eviction-cycle':
    'An eviction cycle was slow after the limit was lowered; lower maxmemory in smaller steps.',
};

function doctor(call: Call, node: NodeParts): void {
  const { latency, settings } = node;
  writeVerbatim(
    call.out,
    'txt',
    settings.latencyThresholdMs === 0
      ? 'Latency monitoring is disabled. To record events above a threshold in milliseconds: ' +
          'CONFIG SET latency-monitor-threshold <milliseconds>.\n'
      : diagnosis(latency.all()),
    call.version,
  );
}

function diagnosis(all: readonly LatencySeries[]): string {
  if (all.length === 0) return 'No event has reached latency-monitor-threshold.\n';
  const findings = all.map((series, index) => {
    const mean = meanOf(series.samples);
    const deviation = meanOf(
      series.samples.map((sample) => ({
        ...sample,
        latencyMs: Math.abs(sample.latencyMs - mean),
      })),
    );
    return (
      `${index + 1}. ${series.event}: ${series.samples.length} latency spikes (average ` +
      `${Math.round(mean)}ms, mean deviation ${Math.round(deviation)}ms). ` +
      `Worst all time event ${series.maxMs}ms.\n   ${ADVICE[series.event]}\n`
    );
  });
  return findings.join('');
}

function meanOf(samples: readonly LatencySample[]): number {
  return samples.reduce((sum, { latencyMs }) => sum + latencyMs, 0) / samples.length;
}

/** Calls are sampled for timing, so bucket counts are scaled up to the total number of calls. */
function histogram(call: Call, node: NodeParts): void {
  const asked = new Set<string>();
  for (let i = 2; i < call.count; i++) asked.add(call.word(i));
  const timed = node.table
    .all()
    .filter((command) => asked.size === 0 || isAsked(command, asked))
    .map(({ fullName, calls, times }) => ({ fullName, calls, ...times.ofAll(calls) }))
    .filter(({ timings }) => timings.count > 0);
  const { out, version } = call;
  writeMapHeader(out, timed.length, version);
  for (const { fullName, calls, timings } of timed) {
    const octaves = timings.octaves();
    writeBulkText(out, fullName);
    writeMapHeader(out, 2, version);
    writeBulkText(out, 'calls');
    writeInteger(out, calls);
    writeBulkText(out, 'histogram_usec');
    writeMapHeader(out, octaves.length, version);
    for (const { upToUs, count } of octaves) {
      writeInteger(out, upToUs);
      writeInteger(out, Math.round((count * calls) / timings.count));
    }
  }
}

function isAsked(command: Command, asked: ReadonlySet<string>): boolean {
  return asked.has(command.fullName) || asked.has(command.fullName.split('|')[0]);
}

const sub = subcommandsWith({
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '2.8.13',
  complexity: 'O(N) with N entries',
  group,
});

const allNodesDiffer = [
  'nondeterministic_output',
  'request_policy:all_nodes',
  'response_policy:special',
];

const SUBCOMMANDS: readonly NodeCommand[] = [
  sub({
    name: 'latest',
    arity: 2,
    tips: allNodesDiffer,
    summary: 'Returns the latest and the longest latency of each event type.',
    syntax: '',
    proxy: 'local',
    run: latest,
  }),
  sub({
    name: 'history',
    arity: 3,
    tips: allNodesDiffer,
    summary: 'Returns the latency history of an event type, per second.',
    syntax: 'event',
    proxy: 'local',
    run: history,
  }),
  sub({
    name: 'reset',
    arity: -2,
    tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
    summary: 'Clears the latency history of some or all event types.',
    syntax: '[event [event ...]]',
    proxy: 'fan-out',
    run: reset,
  }),
  sub({
    name: 'graph',
    arity: 3,
    tips: allNodesDiffer,
    summary: 'Draws a latency graph for an event type.',
    syntax: 'event',
    proxy: 'local',
    run: graph,
  }),
  sub({
    name: 'doctor',
    arity: 2,
    tips: allNodesDiffer,
    summary: 'Reports the likely causes of latency events.',
    syntax: '',
    proxy: 'local',
    run: doctor,
  }),
  sub({
    name: 'histogram',
    arity: -2,
    tips: allNodesDiffer,
    summary: 'Returns latency histograms of commands.',
    syntax: '[command [command ...]]',
    proxy: 'local',
    run: histogram,
  }),
];

export const LATENCY_COMMANDS: readonly NodeCommand[] = [
  container(
    {
      name: 'latency',
      group,
      summary: 'Latency monitoring commands.',
      since: '2.8.13',
    },
    SUBCOMMANDS,
  ),
];
