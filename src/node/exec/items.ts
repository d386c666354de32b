/**
 * Commands that take any number of items, such as the members of `SADD`. Their handlers work on a
 * range of the items: all of a short request, and one step at a time of a long one.
 *
 * A command that fails must change nothing. So a long one first checks all its items, and reserves
 * memory for them.
 */
import { writeArrayHeader } from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Call } from './call.ts';
import { replyTooLong } from './errors.ts';
import { bytesOfArguments, ownGrowthOf } from './growth.ts';
import { heldOf } from './held-items.ts';
import { lacksRoom, reserveMemory } from './reservations.ts';
import {
  BYTES_AT_ONCE,
  isLongRequest,
  STEP_BYTES,
  STEP_ITEMS,
  type Rest,
  type Work,
} from './work.ts';
import type { WorkHost } from './work-host.ts';

/** Where a request's items are. A command adds its options. */
export interface Items {
  readonly first: number;
  /** The argument after the last item. Default: the end of the request. */
  readonly end?: number;
  /** The number of arguments of each item. */
  readonly width: number;
  /** The most items at once, if each costs far more than its size suggests. */
  readonly together?: number;
}

type ItemsHost = Pick<WorkHost, 'atomic' | 'clientMemory' | 'suspensions' | 'cluster'>;

/** `from` and `to` are argument indexes. */
export interface ItemCommand<Node, Options extends Items> {
  /** Returns undefined after a reply. */
  readonly parse: (call: Call, node: Node) => Options | undefined;
  /** Returns false after a reply, if one of the items prevents the whole command. */
  readonly check?: (
    call: Call,
    from: number,
    to: number,
    options: Options,
    isOneStep: boolean,
  ) => boolean;
  /** The memory that the items add. Default: that of new elements, if the command is `denyoom`. */
  readonly bytesOf?: (call: Call, from: number, to: number, options: Options) => number;
  /** The items' share of the reply, for a write whose reply can exceed the limit. */
  readonly replyBytesOf?: (call: Call, from: number, to: number) => number;
  /** Returns a count. The sum of the counts goes to `reply`. */
  readonly run: (call: Call, node: Node, from: number, to: number, options: Options) => number;
  /**
   * `array`: `run` writes one element for each item. A read may stop early if its reply is large, and
   * returns how many arguments it has left.
   */
  readonly reply: 'array' | ((call: Call, total: number, options: Options) => void);
}

/** The part of an estimate that is certain to be needed. */
const CERTAIN_SHARE = 8 / 9;

const LENGTH_DIGITS_MAX = 10;

/** The parser for items without options. */
export function itemsFrom(first: number, width = 1): (call: Call) => Items | undefined {
  const items = { first, width };
  return (call) => ((call.count - first) % width === 0 ? items : call.failArity());
}

export const replyTotal = (call: Call, total: number): void => call.replyInteger(total);

export function overItems<Node extends ItemsHost, Options extends Items>(
  form: ItemCommand<Node, Options>,
): (call: Call, node: Node) => Rest {
  const { parse, check, replyBytesOf, run, reply } = form;
  return (call, node): Rest => {
    const options = parse(call, node);
    if (options === undefined) return;
    const { first, end = call.count, width, together } = options;
    const isLong =
      isLongRequest(call) ||
      (together !== undefined && end - first > together * width) ||
      (call.command?.deniesOom === true && lacksRoom(call, ownGrowthOf(call, call.command))) ||
      (replyBytesOf !== undefined &&
        replyBytesOf(call, first, end) > Math.min(BYTES_AT_ONCE, node.clientMemory.replyBytesMax));
    if (isLong) return runInSteps(call, node, form, options);
    if (check?.(call, first, end, options, true) === false) return;
    // A replica must get the changes of several keys together.
    if (end - first > width && writesSeveralKeys(call)) node.atomic.join();
    const replyStart = call.out.length;
    if (reply === 'array') writeArrayHeader(call.out, (end - first) / width);
    const errorStart = call.out.length;
    const total = run(call, node, first, end, options);
    if (call.failed) cut(call.out, replyStart, errorStart);
    else if (reply !== 'array') reply(call, total, options);
    else if (total > 0) return runFrom(call, node, form, options, end - total, replyStart);
  };
}

const writesSeveralKeys = ({ command }: Call): boolean =>
  command !== undefined && command.changesKeys && !command.hasOneKey;

function* runInSteps<Node extends ItemsHost, Options extends Items>(
  call: Call,
  node: Node,
  form: ItemCommand<Node, Options>,
  options: Options,
): Work {
  const { check, bytesOf = newElementBytes, replyBytesOf, reply } = form;
  const { first, end = call.count, width } = options;
  const { out, domain, command } = call;
  const replyStart = out.length;
  const hasOneKey = command?.hasOneKey === true;
  let [bytes, replyBytes, stepBytesMax] = [0, 0, 0];
  for (let from = first, to = first; from < end; from = to, yield) {
    to = endOfStep(call, options, from);
    const { hits, misses } = domain;
    if (check?.(call, from, to, options, false) === false) return;
    // `run` counts the read.
    Object.assign(domain, { hits, misses });
    bytes += bytesOf(call, from, to, options);
    stepBytesMax = Math.max(stepBytesMax, call.ends[to - 1] - call.starts[from]);
    replyBytes += replyBytesOf?.(call, from, to) ?? 0;
  }
  if (!fitsReply(call, node, replyStart, replyBytes)) return;
  // Items may replace the elements of a collection that exists.
  const isCertain = !hasOneKey || call.find(1) === 0;
  if (!isCertain && command !== undefined && !call.engine.allocator.isFreeFor(domain, bytes)) {
    const held = yield* heldOf(call, command);
    // A large element exists twice while it is replaced.
    bytes = Math.max(bytes - held.bytes, held.bytesMax > 2 * STEP_BYTES ? held.bytesMax : 0);
  }
  const addedBytes = isCertain ? Math.min(bytes, call.ends[end - 1] - call.starts[first]) : 0;
  // The step with a large item would evict for it at once.
  const largeBytes = stepBytesMax > 2 * STEP_BYTES ? stepBytesMax / CERTAIN_SHARE : 0;
  const certainBytes = Math.max(addedBytes * CERTAIN_SHARE, Math.min(bytes, largeBytes));
  if (!(yield* reserveMemory(call, node, bytes, certainBytes))) return;
  if (reply === 'array') writeArrayHeader(out, (end - first) / width);
  // Growing the buffer would copy the reply again.
  if (replyBytes > 0) out.reserve(replyBytes + (end - first) * LENGTH_DIGITS_MAX);
  if (hasOneKey) call.eventsSent = new Set();
  yield* runFrom(call, node, form, options, first, replyStart);
}

function* runFrom<Node extends ItemsHost, Options extends Items>(
  call: Call,
  node: Node,
  { replyBytesOf, run, reply }: ItemCommand<Node, Options>,
  options: Options,
  start: number,
  replyStart: number,
): Work {
  const { first, end = call.count, width } = options;
  const { out, domain, command } = call;
  let total = 0;
  for (let from = start; from < end; yield) {
    let to = endOfStep(call, options, from);
    while (to - from > width && (replyBytesOf?.(call, from, to) ?? 0) > STEP_BYTES)
      to -= Math.ceil((to - from) / width / 2) * width;
    if (command?.deniesOom === true)
      yield* call.engine.allocator.prepare(call.ends[to - 1] - call.starts[from]);
    const errorStart = out.length;
    const { hits, misses } = domain;
    const step = (): number => run(call, node, from, to, options);
    // An estimate that was too low must not cut the command in two.
    const count = from > first ? call.engine.allocator.asReserved(step) : step();
    if (command?.hasOneKey === true && from > first) Object.assign(domain, { hits, misses });
    if (call.failed) return cut(out, replyStart, errorStart);
    if (command?.isRead === true && !fitsReply(call, node, replyStart, out.length - replyStart))
      return;
    total += count;
    from = reply === 'array' ? to - count : to;
  }
  if (reply !== 'array') reply(call, total, options);
}

function endOfStep(call: Call, items: Items, from: number): number {
  const { end = call.count, width, together = STEP_ITEMS } = items;
  const { starts } = call;
  const last = Math.min(end, from + together * width);
  let to = from + width;
  while (to < last && starts[to] - starts[from] < STEP_BYTES) to += width;
  return to;
}

export function newElementBytes(call: Call, from: number, to: number): number {
  if (call.command?.deniesOom !== true) return 0;
  let bytes = 0;
  for (let at = from; at < to; at++) bytes += call.length(at);
  return bytesOfArguments(bytes, to - from);
}

/** Otherwise it replaces the reply with an error. */
function fitsReply(call: Call, node: ItemsHost, replyStart: number, bytes: number): boolean {
  const { replyBytesMax } = node.clientMemory;
  if (bytes <= replyBytesMax) return true;
  call.out.length = replyStart;
  call.fail((node.atomic.exceeded = replyTooLong(bytes, replyBytesMax, false)));
  return false;
}

/** Removes `[start, end)` from the buffer. */
export function cut(out: OutputBuffer, start: number, end: number): void {
  out.bytes.copyWithin(start, end, out.length);
  out.length -= end - start;
}
