/** `HOTKEYS`: measures, on demand, which keys use the most CPU time or network traffic. */
import { SLOT_COUNT } from '../../model/index.ts';
import {
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeInteger,
  writeMapHeader,
} from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import type { HotKeySession, SessionOptions } from '../observability/hot-keys/index.ts';
import { INT32_MAX } from '../request/numbers.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'server';
const METRICS_MAX = 2;
const COUNT_DEFAULT = 10;
const COUNT_MAX = 64;
const SECONDS_MAX = 1_000_000;

/** A parsed value and the index of the next argument; undefined after an error reply. */
type Parsed<T> = { readonly value: T; readonly at: number } | undefined;

function start(call: Call, node: NodeParts): void {
  const { hotKeys, nowMs } = node;
  if (hotKeys.session?.isActive(nowMs) === true) {
    call.fail('ERR hotkey tracking session already in progress');
    return;
  }
  const metrics = readMetrics(call);
  if (metrics === undefined) return;
  const options = readOptions(call, node, metrics.at);
  if (options === undefined) return;
  hotKeys.startSession({ ...metrics.value, ...options });
  call.ok();
}

function readMetrics(call: Call): Parsed<Pick<SessionOptions, 'measuresCpu' | 'measuresNet'>> {
  if (call.count < 4 || !call.is(2, 'metrics')) {
    call.fail('ERR METRICS parameter is required');
    return undefined;
  }
  const count = within(call, 3, 1, METRICS_MAX, `METRICS count must be > 0 and <= ${METRICS_MAX}`);
  if (count === undefined) return undefined;
  const words = Array.from({ length: Math.min(count, call.count - 4) }, (_, at) =>
    call.word(4 + at),
  );
  // Metrics of later Redis versions are ignored, as long as one metric is known.
  const [cpu, net] = ['cpu', 'net'].map((name) => words.filter((word) => word === name).length);
  const twice = cpu > 1 ? 'CPU' : net > 1 ? 'NET' : undefined;
  if (twice !== undefined) call.fail(`ERR METRICS ${twice} defined more than once!`);
  else if (words.length < count) {
    call.fail('ERR METRICS count does not match number of metric types provided');
  } else if (cpu + net === 0) {
    call.fail('ERR METRICS no valid metrics passed. Supported: CPU|NET');
  } else return { value: { measuresCpu: cpu > 0, measuresNet: net > 0 }, at: 4 + count };
  return undefined;
}

function readOptions(
  call: Call,
  node: NodeParts,
  from: number,
): Omit<SessionOptions, 'measuresCpu' | 'measuresNet'> | undefined {
  const numbers = { count: COUNT_DEFAULT, duration: 0, sample: 1 };
  let slots: ReadonlySet<number> | undefined;
  for (let at = from; at < call.count;) {
    const word = at + 1 < call.count ? call.word(at) : '';
    if (word === 'slots') {
      if (node.cluster === undefined) {
        call.fail('ERR SLOTS parameter cannot be used in non-cluster mode');
        return undefined;
      }
      if (slots !== undefined) {
        call.fail('ERR SLOTS parameter already specified');
        return undefined;
      }
      const parsed = readSlots(call, node, at + 1);
      if (parsed === undefined) return undefined;
      ({ value: slots, at } = parsed);
    } else if (word === 'count' || word === 'duration' || word === 'sample') {
      const [min, max, text] = LIMITS[word];
      const value = within(call, at + 1, min, max, text);
      if (value === undefined) return undefined;
      numbers[word] = value;
      at += 2;
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  const { count, duration, sample: ratio } = numbers;
  return { count, durationMs: duration * 1000, ratio, slots };
}

const LIMITS = {
  count: [1, COUNT_MAX, `COUNT must be between 1 and ${COUNT_MAX}`],
  duration: [1, SECONDS_MAX, `DURATION must be between 1 and ${SECONDS_MAX}`],
  sample: [1, INT32_MAX, 'SAMPLE ratio must be positive'],
} as const;

function readSlots(call: Call, node: NodeParts, at: number): Parsed<ReadonlySet<number>> {
  const text = `SLOTS count must be between 1 and ${SLOT_COUNT}`;
  const count = within(call, at, 1, SLOT_COUNT, text);
  if (count === undefined) return undefined;
  if (at + count >= call.count) {
    call.fail('ERR not enough slot numbers provided');
    return undefined;
  }
  const slots = new Set<number>();
  for (let index = at + 1; index <= at + count; index++) {
    const slot = within(call, index, 0, SLOT_COUNT - 1, 'Invalid or out of range slot');
    if (slot === undefined) return undefined;
    if (!isServed(node, slot)) call.fail(`ERR slot ${slot} not handled by this node`);
    else if (slots.has(slot)) call.fail('ERR duplicate slot number');
    else {
      slots.add(slot);
      continue;
    }
    return undefined;
  }
  return { value: slots, at: at + 1 + count };
}

/** Parses an integer in `[min, max]`. Returns undefined after an error reply. */
function within(
  call: Call,
  index: number,
  min: number,
  max: number,
  text: string,
): number | undefined {
  const value = call.integer(index, `ERR ${text}`);
  if (Number.isNaN(value)) return undefined;
  if (value >= min && value <= max) return value;
  call.fail(`ERR ${text}`);
  return undefined;
}

function isServed({ cluster }: NodeParts, slot: number): boolean {
  return cluster === undefined || cluster.routing.isPrimaryOf(slot);
}

function stop(call: Call, node: NodeParts): void {
  const { hotKeys, nowMs } = node;
  if (hotKeys.session?.isActive(nowMs) !== true) {
    call.null();
    return;
  }
  hotKeys.session.stop(nowMs);
  call.ok();
}

function reset(call: Call, node: NodeParts): void {
  const { hotKeys, nowMs } = node;
  if (hotKeys.session?.isActive(nowMs) === true) {
    call.fail('ERR hotkey tracking session in progress, stop tracking first');
    return;
  }
  hotKeys.forgetSession();
  call.ok();
}

/** Replies with an array of one map, so that replies from several nodes can be concatenated. */
function get(call: Call, node: NodeParts): void {
  const { session } = node.hotKeys;
  if (session === undefined) {
    call.null();
    return;
  }
  const fields = fieldsOf(call, node, session);
  writeArrayHeader(call.out, 1);
  writeMapHeader(call.out, fields.length, call.version);
  for (const [name, value] of fields) {
    writeBulkText(call.out, name);
    if (typeof value === 'number') writeInteger(call.out, Math.round(value));
    else value(call);
  }
}

type Field = readonly [string, number | ((call: Call) => void)];

function fieldsOf(call: Call, node: NodeParts, session: HotKeySession): Field[] {
  const { options, all, selected, sampled, startedAtMs, cpuBefore } = session;
  const { nowMs } = node;
  const isSampled = options.ratio > 1 && options.slots !== undefined;
  const when = (isShown: boolean, ...fields: Field[]): Field[] => (isShown ? fields : []);
  const { userCpuUs, systemCpuUs } = node.processFacts();
  return [
    ['tracking-active', session.isActive(nowMs) ? 1 : 0],
    ['sample-ratio', options.ratio],
    ['selected-slots', () => writeSlots(call, node, options.slots)],
    ...when(isSampled, ['sampled-commands-selected-slots-us', sampled.microseconds]),
    ...when(options.slots !== undefined, ['all-commands-selected-slots-us', selected.microseconds]),
    ['all-commands-all-slots-us', all.microseconds],
    ...when(isSampled, ['net-bytes-sampled-commands-selected-slots', sampled.bytes]),
    ...when(options.slots !== undefined, ['net-bytes-all-commands-selected-slots', selected.bytes]),
    ['net-bytes-all-commands-all-slots', all.bytes],
    ['collection-start-time-unix-ms', startedAtMs],
    ['collection-duration-ms', session.lastedMs(nowMs)],
    ...when(
      options.measuresCpu,
      ['total-cpu-time-user-ms', (userCpuUs - cpuBefore.userCpuUs) / 1000],
      ['total-cpu-time-sys-ms', (systemCpuUs - cpuBefore.systemCpuUs) / 1000],
    ),
    ...when(options.measuresNet, ['total-net-bytes', sampled.bytes * options.ratio]),
    ...when(options.measuresCpu, ['by-cpu-time-us', () => writeTop(call, session, 'microseconds')]),
    ...when(options.measuresNet, ['by-net-bytes', () => writeTop(call, session, 'bytes')]),
  ];
}

function writeTop({ out }: Call, session: HotKeySession, metric: 'microseconds' | 'bytes'): void {
  const top = session.top(metric);
  writeArrayHeader(out, 2 * top.length);
  for (const [key, uses] of top) {
    writeBulk(out, key);
    writeInteger(out, uses);
  }
}

/** Writes each range as `[slot]` or `[first, last]`. Defaults to the slots this node serves. */
function writeSlots(call: Call, node: NodeParts, slots: ReadonlySet<number> | undefined): void {
  const ranges: number[][] = [];
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if (slots === undefined ? !isServed(node, slot) : !slots.has(slot)) continue;
    const range = ranges.at(-1);
    if (range?.at(-1) === slot - 1) range[1] = slot;
    else ranges.push([slot]);
  }
  writeArrayHeader(call.out, ranges.length);
  for (const range of ranges) {
    writeArrayHeader(call.out, range.length);
    for (const slot of range) writeInteger(call.out, slot);
  }
}

function follow(call: Call, node: NodeParts): void {
  if (call.version === 3) {
    call.ok();
    node.hotKeys.follow(call.session);
  } else call.fail('ERR HOTKEYS FOLLOW needs RESP3: send HELLO 3 first');
}

const sub = subcommandsWith({
  flags: ['admin', 'noscript'],
  since: '8.6.0',
  complexity: 'O(1)',
  group,
  proxy: 'local',
  needsAllKeys: true,
});

const SUBCOMMANDS: readonly NodeCommand[] = [
  sub({
    name: 'start',
    arity: -2,
    summary: 'Starts measuring which keys use the most CPU time or network traffic.',
    syntax:
      'METRICS count [CPU] [NET] [COUNT k] [DURATION seconds] [SAMPLE ratio] ' +
      '[SLOTS count slot [slot ...]]',
    run: start,
  }),
  sub({
    name: 'get',
    arity: 2,
    tips: ['request_policy:all_nodes', 'response_policy:special', 'nondeterministic_output'],
    summary: 'Returns the results so far.',
    complexity: 'O(K) with K keys that are shown',
    syntax: '',
    run: get,
  }),
  sub({
    name: 'stop',
    arity: 2,
    summary: 'Stops measuring, and keeps the results.',
    syntax: '',
    run: stop,
  }),
  sub({
    name: 'reset',
    arity: 2,
    summary: 'Discards the results.',
    syntax: '',
    run: reset,
  }),
  {
    name: 'follow',
    arity: 2,
    flags: ['noscript', 'fast'],
    group,
    summary: 'Subscribes this connection to the list of hot keys in its database.',
    complexity: 'O(N) with N hot keys',
    syntax: '',
    proxy: 'local',
    needsAllKeys: true,
    run: follow,
  },
];

export const HOT_KEY_COMMANDS: readonly NodeCommand[] = [
  container(
    {
      name: 'hotkeys',
      group,
      summary: 'Hot key commands.',
      since: '8.6.0',
      needsAllKeys: true,
    },
    SUBCOMMANDS,
  ),
];
