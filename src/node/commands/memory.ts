/** `MEMORY`: memory usage reports. */
import {
  writeBulkText,
  writeDouble,
  writeInteger,
  writeMapHeader,
  writeSimpleString,
  writeVerbatim,
} from '../../base/resp/index.ts';
import { TURN_BYTES, type MemoryReport } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import type { Rest } from '../exec/work.ts';
import { replyInSteps } from '../exec/reading.ts';
import { container } from './container.ts';

const group = 'server';

/** What a key costs in the index. */
const INDEX_BYTES = 4;
/** Fragmentation is reported above both limits; a small store always has a high ratio. */
const FRAGMENTATION_HIGH = 1.4;
const FRAGMENTATION_BYTES_MIN = 16 * 1024 * 1024;
const FULL_SHARE = 0.9;

function usage(call: Call): void {
  for (let i = 3; i < call.count; i += 2) {
    if (!call.is(i, 'samples') || i + 1 === call.count) {
      call.fail(ERRORS.syntax);
      return;
    }
    const samples = call.integer(i + 1);
    if (Number.isNaN(samples)) return;
    if (samples < 0) {
      call.fail(ERRORS.syntax);
      return;
    }
  }
  const ref = call.find(2);
  if (ref === 0) call.null();
  else writeInteger(call.out, call.engine.arena.recordBytes(ref) + INDEX_BYTES);
}

function stats(call: Call, node: NodeParts): void {
  const report = call.engine.report();
  const items = call.domain.reportedItems;
  const peak = Math.max(node.stats.memoryPeakBytes, report.usedBytes);
  const integers: Array<[string, number]> = [
    ['peak.allocated', peak],
    ['total.allocated', report.usedBytes],
    ['startup.allocated', 0],
    ['overhead.total', report.usedBytes - report.payloadBytes],
    ['keys.count', items],
    ['keys.bytes-per-key', items === 0 ? 0 : Math.round(report.usedBytes / items)],
    ['dataset.bytes', report.payloadBytes],
    ['index.bytes', report.indexBytes],
    ['policy.bytes', report.policyBytes],
    ['tracking.bytes', node.tracking.bytes],
    ['records.live.bytes', report.liveBytes],
    ['limit.bytes', report.limitBytes],
  ];
  const doubles: Array<[string, number]> = [
    ['dataset.percentage', percentage(report.payloadBytes, report.usedBytes)],
    ['peak.percentage', percentage(report.usedBytes, peak)],
    ['fragmentation', report.fragmentation],
  ];
  writeMapHeader(call.out, integers.length + doubles.length, call.version);
  for (const [name, value] of integers) {
    writeBulkText(call.out, name);
    writeInteger(call.out, value);
  }
  for (const [name, value] of doubles) {
    writeBulkText(call.out, name);
    writeDouble(call.out, value, call.version);
  }
}

function percentage(part: number, whole: number): number {
  return whole === 0 ? 0 : (part / whole) * 100;
}

function doctor(call: Call): void {
  writeVerbatim(call.out, 'txt', diagnosis(call.engine.report(), call), call.version);
}

function diagnosis(report: MemoryReport, call: Call): string {
  const findings: string[] = [];
  if (
    report.fragmentation > FRAGMENTATION_HIGH &&
    report.usedBytes - report.liveBytes > FRAGMENTATION_BYTES_MIN
  ) {
    findings.push(
      `Fragmentation is ${report.fragmentation.toFixed(2)}: many keys were removed recently. The cleaner ` +
        'releases memory while the node is idle.',
    );
  }
  if (report.usedBytes > report.limitBytes * FULL_SHARE) {
    const { policyName, evicted } = call.domain;
    findings.push(
      policyName === 'noeviction'
        ? 'Memory is nearly full and the policy is noeviction: writes are about to be refused.'
        : `Memory is full, so the policy '${policyName}' evicts; ${evicted} keys so far.`,
    );
  }
  return findings.length === 0 ? 'No memory problems were found.' : findings.join('\n');
}

const PURGE_TURNS_MAX = 256;

/** Runs up to about a second's worth of housekeeping now, unless it is in a transaction or script. */
function purge(call: Call, node: NodeParts): Rest {
  const { engine } = call;
  // What it changes in other namespaces must not become a part of a transaction or script.
  if (node.atomic.isRunning) return call.ok();
  return replyInSteps(call, node, {
    *write({ out }) {
      for (
        let turns = 1;
        engine.maintain(TURN_BYTES) !== 'done' && turns < PURGE_TURNS_MAX;
        turns++
      )
        yield;
      writeSimpleString(out, 'OK');
    },
  });
}

const SUBCOMMANDS: readonly NodeCommand[] = [
  {
    name: 'usage',
    arity: -3,
    flags: ['readonly'],
    keys: [{ first: 2, last: 2, step: 1, access: 'RO' }],
    isStateless: true,
    group,
    summary: 'Returns the bytes of memory that a key takes, value and index included.',
    since: '4.0.0',
    complexity: 'O(1)',
    syntax: 'key [SAMPLES count]',
    run: usage,
  },
  {
    name: 'stats',
    arity: 2,
    flags: [],
    tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
    group,
    summary: 'Returns what memory is used for, in bytes.',
    since: '4.0.0',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'local',
    run: stats,
  },
  {
    name: 'doctor',
    arity: 2,
    flags: [],
    tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
    group,
    summary: 'Reports memory problems.',
    since: '4.0.0',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'local',
    run: doctor,
  },
  {
    name: 'purge',
    arity: 2,
    flags: [],
    tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    group,
    summary: 'Reclaims a limited amount of the memory of removed keys.',
    since: '4.0.0',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'fan-out',
    run: purge,
  },
];

export const MEMORY_COMMANDS: readonly NodeCommand[] = [
  container({ name: 'memory', group, summary: 'Memory commands.', since: '4.0.0' }, SUBCOMMANDS),
];
