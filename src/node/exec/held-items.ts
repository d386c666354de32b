/** Corrects the estimate of a write such as `HSET` by the items that its key already has. */
import { TYPE } from '../../engine/index.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { bytesOfArguments, numberAt } from './growth.ts';
import { STEP_ITEMS, type Work } from './work.ts';

/** The type, the arguments of an item, and the name's place among them. Items end the request. */
const FORMS = new Map<string, readonly [type: number, width: number, nameAt: number]>([
  ['hset', [TYPE.hash, 2, 0]],
  ['hmset', [TYPE.hash, 2, 0]],
  ['sadd', [TYPE.set, 1, 0]],
  ['zadd', [TYPE.sortedSet, 2, 1]],
  ['zincrby', [TYPE.sortedSet, 2, 1]],
  ['geoadd', [TYPE.sortedSet, 3, 2]],
]);

/** An edit asks for a little more than its estimate. */
const ROOM_FACTOR = 17 / 16;

/** About how many elements a write names. */
export function itemCountOf({ count }: Call, { fullName, spec }: Command): number {
  if (spec.group === 'stream') return Number(fullName === 'xadd');
  const width = FORMS.get(fullName)?.[1];
  return width === undefined ? Math.ceil((count - 2) / 2) : Math.floor((count - 2) / width);
}

export interface Held {
  readonly bytes: number;
  readonly count: number;
  /** The room that the largest item needs until it has replaced its element. */
  readonly bytesMax: number;
}

export const NONE_HELD: Held = { bytes: 0, count: 0, bytesMax: 0 };

/**
 * The items that only replace elements, and their part of the request's estimated growth.
 *
 * @param reload puts the request back into `call` after a yield
 */
export function* heldOf(call: Call, command: Command, reload = (): void => {}): Work<Held> {
  if (command.fullName === 'setrange') return overwrittenBy(call);
  const form = FORMS.get(command.fullName);
  let [bytes, count, bytesMax] = [0, 0, 0];
  for (let end = call.count; form !== undefined; yield, reload()) {
    const [type, width, nameAt] = form;
    const { arena, collections } = call.engine;
    const ref = call.find(1);
    if (ref === 0 || !arena.isCollection(ref) || collections.typeOf(ref) !== type) break;
    const { hash, set, sortedSet } = collections;
    const collection = type === TYPE.hash ? hash : type === TYPE.set ? set : sortedSet;
    collection.open(ref);
    for (let left = STEP_ITEMS; left > 0 && end - width >= 2; left--, end -= width) {
      const name = end - width + nameAt;
      if (!collection.find(call.bytes, call.starts[name], call.length(name))) continue;
      const valueBytes = width === 1 ? 0 : call.length(end - 1 - nameAt);
      const keptBytes = type === TYPE.hash ? Math.min(valueBytes, hash.valueLength) : valueBytes;
      const itemBytes = bytesOfArguments(call.length(name) + keptBytes, width);
      bytes += itemBytes;
      bytesMax = Math.max(bytesMax, itemBytes * ROOM_FACTOR);
      count++;
    }
    if (end - width < 2) break;
  }
  return { bytes, count, bytesMax };
}

/** A range that is within the string needs no memory. */
function overwrittenBy(call: Call): Held {
  const { arena } = call.engine;
  const ref = call.find(1);
  const length = ref === 0 || arena.isCollection(ref) ? 0 : arena.valueLength(ref);
  if (numberAt(call, 2) + call.length(3) > length) return NONE_HELD;
  return { ...NONE_HELD, bytes: bytesOfArguments(call.length(3), 1) };
}
