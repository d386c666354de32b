/** Computes the slots of a command's keys, and checks that they share a slot or shard. */
import { haveSameBytes } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { slotForClients, slotOfChannel } from '../slots.ts';
import { transactionOf } from '../exec/transaction.ts';
import { parseInteger } from '../request/numbers.ts';
import { Arguments } from '../request/request.ts';
import type { Routing } from '../routing/routing.ts';
import { refuse } from '../exec/refuse.ts';

const FEW_KEYS = 64;
const [OPEN, CLOSE] = [0x7b, 0x7d];

/** The slot of the key, or channel, in this argument. */
export function slotAt(call: Call, { isOfChannels }: Command, index: number): number {
  return isOfChannels
    ? slotOfChannel(call.bytes, call.starts[index], call.ends[index])
    : call.slotOf(index);
}

export function slotsOf(call: Call, command: Command): number[] {
  const keys = command.keysOf(call);
  return Array.from({ length: keys.count }, (_, key) => slotAt(call, command, keys.at(key)));
}

/** Whether all keys of a command are in the shard of `call.slot`, in whatever slots. */
export function sharesShard(call: Call, command: Command, shardBySlot: Int16Array): boolean {
  const keys = command.keysOf(call);
  const shard = shardBySlot[call.slot];
  for (let key = 1; key < keys.count; key++) {
    if (shardBySlot[slotAt(call, command, keys.at(key))] !== shard) return false;
  }
  return true;
}

/** Whether the other keys of a command have this slot, too. */
export function sharesSlot(call: Call, command: Command, slot: number): boolean {
  const keys = command.keysOf(call);
  if (call.domain.slot >= 0 && !command.isOfChannels) return true;
  const { bytes, starts, ends } = call;
  const first = starts[keys.first];
  const tagged = keys.count > FEW_KEYS ? taggedLength(call.bytesOf(keys.first)) : Infinity;
  for (let key = 1; key < keys.count; key++) {
    const index = keys.at(key);
    const start = starts[index];
    if (ends[index] - start >= tagged && haveSameBytes(bytes, first, bytes, start, tagged))
      continue;
    if (slotAt(call, command, index) !== slot) return false;
  }
  return true;
}

/** The length of a key up to the end of its hash tag: keys that begin alike share its slot. */
function taggedLength(key: Uint8Array): number {
  const open = key.indexOf(OPEN);
  const close = open === -1 ? -1 : key.indexOf(CLOSE, open);
  return close > open + 1 ? close + 1 : Infinity;
}

/**
 * Rewrites a redirection to name the slot that the client computed, under which it caches the
 * address. That differs from the real slot if the namespace keeps all keys in one slot.
 */
export function redirectionFor(call: Call, command: Command, text: string): string {
  return call.domain.slot < 0 ? text : (naming(call, command, text) ?? text);
}

/** The same for the client's transaction, by its first key. */
export function redirectionOfTransaction({ domain, session }: Call, text: string): string {
  const transaction = transactionOf(session);
  if (domain.slot < 0 || transaction === undefined) return text;
  const request = new Arguments();
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const named = naming(request.load(transaction), transaction.command, text);
    if (named !== undefined) return named;
  }
  return text;
}

/** Undefined if the request has no key. */
function naming(request: Arguments, command: Command, text: string): string | undefined {
  const { first } = command.keysOf(request);
  if (first === 0) return undefined;
  const slot = slotForClients(request.bytes, request.starts[first], request.ends[first]);
  return text.replace(/^MOVED \d+/, `MOVED ${slot}`);
}

/** Refuses a command with such a redirection. */
export function redirect(call: Call, command: Command, text: string): false {
  return refuse(call, command, redirectionFor(call, command, text));
}

/** The slot that a command such as `CLUSTER COUNTKEYSINSLOT` reads, if the node has a copy of it. */
export function servedSlotIn(call: Call, { spec }: Command, routing: Routing): number | undefined {
  const at = spec.slotIndex;
  if (at === undefined) return undefined;
  const slot = parseInteger(call.bytes, call.starts[at], call.ends[at]);
  return routing.isServing(slot) ? slot : undefined;
}
