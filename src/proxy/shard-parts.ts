/** Splits a multi-key request by shard, and merges the replies. */
import type { Call, Command } from '../node/index.ts';
import { writeArrayHeader, writeBulk } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { joinBy, joinInPlaces, JoinedReply, joinLists } from './joined-reply.ts';
import type { KeySpace } from './key-space.ts';
import { CHANGES, READS, type Effect, type ReplyReceiver } from './request.ts';

/** The arguments that are keys of one shard, and their places among all keys. */
interface Part {
  readonly keys: number[];
  readonly places: number[];
}

/** Groups the keys by shard. They start at argument 1 and are `step` apart. */
export function partsOf(
  call: Call,
  command: Command,
  shardBySlot: Int16Array,
): ReadonlyMap<number, Part> {
  const parts = new Map<number, Part>();
  const { step } = command.keysOf(call);
  for (let key = 1, place = 0; key < call.count; key += step, place++) {
    const shard = shardBySlot[call.slotOf(key)];
    let part = parts.get(shard);
    if (part === undefined) {
      part = { keys: [], places: [] };
      parts.set(shard, part);
    }
    part.keys.push(key);
    part.places.push(place);
  }
  return parts;
}

export interface PartsRequest {
  readonly call: Call;
  readonly command: Command;
  readonly parts: ReadonlyMap<number, Part>;
  readonly receiver: ReplyReceiver;
  readonly number: number;
  readonly nowUs: number;
  /** Called for each key that was read, as soon as its value has arrived. */
  readonly onRead?: ((key: Uint8Array) => void) | undefined;
}

const out = new OutputBuffer(1024);

/** Asks each shard for its keys. */
export function askParts(
  space: KeySpace,
  { call, command, parts, receiver, number, nowUs, onRead }: PartsRequest,
): void {
  const joinTips = joinBy(command.spec.tips);
  const join =
    joinTips === joinLists
      ? joinInPlaces([...parts.values()].map(({ places }) => places))
      : joinTips;
  const changes = command.isWrite;
  const { step } = command.keysOf(call);
  const { bytes, starts, ends } = call;
  const keysOf = ({ keys }: Part): Uint8Array[] => keys.map((key) => call.copy(key));
  const read = onRead === undefined ? [] : [...parts.values()].map(keysOf);
  const onPart = onRead && ((part: number) => read[part].forEach(onRead));
  const joined = new JoinedReply({ receiver, number, parts: parts.size, join, changes, onPart });
  let index = 0;
  for (const [shard, { keys }] of parts) {
    writeArrayHeader(out, 1 + keys.length * step);
    writeBulk(out, bytes, starts[0], ends[0]);
    for (const key of keys) {
      for (let argument = key; argument < key + step; argument++) {
        writeBulk(out, bytes, starts[argument], ends[argument]);
      }
    }
    const request = out.bytes.slice(0, out.length);
    out.clear();
    const effect: Effect = changes ? CHANGES : READS;
    const info = { shard, effect, replies: 1, sinceUs: nowUs };
    space.submit({ ...info, receiver: joined, number: index++, bytes: request });
  }
}
