/** Where the keys of a request are. Pure. */
import { keysBehindWord, type Call, type Command } from '../node/index.ts';

/** The keys of a request do not share a slot. */
export const APART = -1;

/** The arguments that are keys: from `first` to `last`, in steps. */
export interface KeyPlaces {
  /** 0: there are none. */
  readonly first: number;
  readonly last: number;
  readonly step: number;
}

const NONE: KeyPlaces = Object.freeze({ first: 0, last: 0, step: 1 });

/** A script whose number of keys makes no sense has none: a node is to say what is wrong. */
export function keysOf(call: Call, command: Command): KeyPlaces {
  const { keyFirst, keyLast, keyStep, spec, wordKeys } = command;
  if (wordKeys !== undefined) {
    const { first, end } = keysBehindWord(call, wordKeys);
    // Where ids are missing, whoever has the first key says so.
    return first >= call.count ? NONE : { first, last: Math.max(first, end - 1), step: 1 };
  }
  const { counted, keys } = spec;
  if (counted !== undefined) return keysBehind(call, counted.at, counted.at + 1, 1);
  const ofNumber = keys?.find((it) => it.countAt !== undefined);
  if (ofNumber?.countAt !== undefined) {
    const isFirst = ofNumber === keys?.[0];
    const places = isFirst ? keysBehind(call, ofNumber.countAt, keyFirst, keyStep) : NONE;
    if (places !== NONE || keyFirst >= call.count) return places;
    // Whoever has the first key says what is wrong with their number, or with the others.
    return { first: keyFirst, last: keyFirst, step: 1 };
  }
  const last = keyLast < 0 ? call.count + keyLast : Math.min(keyLast, call.count - 1);
  return { first: keyFirst, last, step: keyStep };
}

function keysBehind(call: Call, countAt: number, first: number, step: number): KeyPlaces {
  const count = Number(call.text(countAt));
  const last = first + (count - 1) * step;
  return Number.isInteger(count) && count > 0 && last < call.count ? { first, last, step } : NONE;
}

/** The slot of all keys from argument `first` to `last`, or `APART`. */
export function commonSlot(call: Call, first: number, last: number, step: number): number {
  const slot = call.slotOf(first);
  for (let index = first + step; index <= last; index += step) {
    if (call.slotOf(index) !== slot) return APART;
  }
  return slot;
}
