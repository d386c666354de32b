/**
 * Looks up the source keys of a command that has very many, such as `SUNION`, in steps. Its handler
 * then gets a request without most of the missing ones: one missing key has the effect of any number.
 * Both are atomic together (`atomic-command.ts`).
 */
import { OutputBuffer } from '../../base/runtime/index.ts';
import type { NodeParts } from '../node-parts.ts';
import { runAtomically } from './atomic-command.ts';
import type { Call } from './call.ts';
import { numberAt } from './growth.ts';
import type { RequestArguments } from './request.ts';
import type { Work } from './work-in-steps.ts';

/** Where a request's source keys are. */
export interface SourceKeys {
  readonly first: number;
  readonly end: number;
  /** Whether the argument before `first` is their number. */
  readonly isCounted?: boolean;
  /** Where a later run of arguments begins that has one for each key, and which are surely valid. */
  readonly paired?: { readonly first: number; readonly valid: RegExp };
}

type Handler = (call: Call, node: NodeParts) => void;

const ARGUMENTS_AT_ONCE = 4096;
const KEYS_TOGETHER = 256;
/** A request with more arguments besides its keys and their pairs is not valid. */
const OTHERS_MAX = 64;

/** @param keysOf undefined if the handler must get the whole request */
export function withManySources(
  run: Handler,
  keysOf: (call: Call, node: NodeParts) => SourceKeys | undefined,
): Handler {
  return (call, node) => {
    const keys = call.count > ARGUMENTS_AT_ONCE ? keysOf(call, node) : undefined;
    if (keys !== undefined && isWellFormed(call, keys)) {
      runAtomically(call, node, runOnExisting(call, node, keys, run));
    } else {
      run(call, node);
    }
  };
}

function isWellFormed({ count }: Call, { first, end, paired }: SourceKeys): boolean {
  const length = end - first;
  if (!(length > 0 && end <= count && (paired?.first ?? first) + length <= count)) return false;
  return count - length * (paired === undefined ? 1 : 2) <= OTHERS_MAX;
}

function* runOnExisting(call: Call, node: NodeParts, keys: SourceKeys, run: Handler): Work {
  const whole = call.view();
  const request = yield* requestOf(call, keys, yield* keptOf(call, keys));
  call.engine.prefetched.forget();
  call.load(request);
  try {
    run(call, node);
    yield;
  } finally {
    call.load(whole);
  }
}

/** The places of the keys that matter, counted from the first. */
function* keptOf(call: Call, { first, end, paired }: SourceKeys): Generator<undefined, number[]> {
  const kept = [0];
  const keys = call.command?.keysOf(call);
  const countsMisses = keys?.accessAt(keys.count - 1, call).writes === false;
  let hasMissing = false;
  for (let place = 1; place < end - first; place++) {
    if (place % KEYS_TOGETHER === 0) yield;
    const isMissing = call.find(first + place) === 0;
    const isValid = paired?.valid.test(call.text(paired.first + place)) ?? true;
    if (!(isMissing && hasMissing && isValid)) kept.push(place);
    // Reading it counts the miss.
    else if (countsMisses) call.read(first + place);
    hasMissing ||= isMissing;
  }
  return kept;
}

function* requestOf(
  call: Call,
  { first, end, isCounted = false, paired }: SourceKeys,
  kept: readonly number[],
): Generator<undefined, RequestArguments> {
  const runs = paired === undefined ? [first] : [first, paired.first];
  const argumentCount = call.count - runs.length * (end - first - kept.length);
  const [starts, ends] = [new Int32Array(argumentCount), new Int32Array(argumentCount)];
  const out = new OutputBuffer(1024);
  let index = 0;
  const add = (bytes: Uint8Array): void => {
    starts[index] = out.length;
    out.append(bytes);
    ends[index++] = out.length;
  };
  for (let at = 0; at < call.count;) {
    if (!runs.includes(at)) {
      add(isCounted && at === first - 1 ? Buffer.from(`${kept.length}`) : call.bytesOf(at));
      at++;
      continue;
    }
    for (const place of kept) {
      add(call.bytesOf(at + place));
      if (index % KEYS_TOGETHER === 0) yield;
    }
    at += end - first;
  }
  return { argumentBytes: out.bytes, starts, ends, argumentCount };
}

/** The keys from an argument to the end of the request. */
export const keysFromArgument =
  (first: number) =>
  ({ count }: Call): SourceKeys => ({ first, end: count });

/** The keys that follow their number in argument 1. */
export function countedSources(call: Call): SourceKeys {
  return { first: 2, end: 2 + numberAt(call, 1), isCounted: true };
}
