/**
 * Measures the result that a queued command will store: it runs on the present data, and stores nothing.
 * What the transaction's earlier commands may have added to its sources counts on top.
 */
import { latin1, requestOf } from '../request/request.ts';
import type { Call } from './call.ts';
import { UNKNOWN_BYTES } from './growth.ts';
import { elementsOf, joined, NO_ELEMENTS, type Elements } from './key-contents.ts';
import type { KeySize, Sources } from './key-sizes.ts';
import { runCommand, type CommandHost } from './long-work.ts';
import { discarded } from './scan-size.ts';
import type { Transaction } from './transaction.ts';
import { andThen, STEP_ITEMS, type Work } from './work.ts';

/** The values of `SORT … GET` are taken to grow like its source, up to this factor. */
const GROWTH_MAX = 1.5;

export interface Measuring {
  readonly call: Call;
  readonly node: CommandHost;
  /** Its selected command is measured. */
  readonly request: Transaction;
  readonly pause: () => Work;
}

export function* resultOf(
  measuring: Measuring,
  sources: Sources,
  bytesMax: number,
): Work<Elements> {
  const { call, request, pause } = measuring;
  const { spec, fullName } = request.command;
  const { first, written, addedBytes } = sources;
  if (first === undefined) return NO_ELEMENTS;
  if (spec.rangeLengthOf !== undefined)
    return yield* rangeOf(measuring, first, spec.rangeLengthOf(call), bytesMax);
  // A difference grows with each removal from a later source.
  if (fullName.includes('diff') && written.some((it) => it !== first.size && mayHaveLost(it)))
    return { ...(yield* elementsOf(call, first.size, pause)), bytes: bytesMax };
  const measured = yield* measure(measuring);
  let result = measured ?? { bytes: bytesMax, elementBytesMax: bytesMax };
  for (const [index, size] of written.entries()) {
    const others = size.isOriginal ? size.changed : yield* elementsOf(call, size, pause);
    result = joined(result, { ...others, bytes: 0 });
    if (index % STEP_ITEMS === STEP_ITEMS - 1) yield* pause();
  }
  return { ...result, bytes: result.bytes + addedBytes };
}

const mayHaveLost = ({ isOriginal, mayBeMissing, origin }: KeySize): boolean =>
  !isOriginal || (mayBeMissing && origin.bytes > 0);

/** A range is measured on its source's origin. Any of the changed elements may be in it too. */
function* rangeOf(
  measuring: Measuring,
  { size, at }: { readonly size: KeySize; readonly at: number },
  lengthMax: number | undefined,
  bytesMax: number,
): Work<Elements> {
  const { call, pause } = measuring;
  const { origin, changed } = size;
  const { domain, count } = call;
  const words = Array.from({ length: count }, (_, index) => call.text(index));
  call.load(requestOf(words.with(at, latin1(origin.source, origin.start, origin.end))));
  call.domain = origin.domain;
  const measured = yield* measure(measuring);
  call.domain = domain;
  // Such as a search from a member that the transaction adds.
  const isUnknown = measured === undefined && changed.bytes > 0;
  const others = isUnknown ? yield* elementsOf(call, size, pause) : changed;
  let othersBytes = Math.min(others.bytes, (lengthMax ?? Infinity) * others.elementBytesMax || 0);
  if (lengthMax === undefined && (isUnknown || !size.isOriginal)) {
    // Several such ranges of one key are taken to be its parts.
    if (size.isCountedWhole) othersBytes = 0;
    size.isCountedWhole = true;
  }
  const { bytes, elementBytesMax } = measured ?? NO_ELEMENTS;
  const growth = bytesMax < UNKNOWN_BYTES ? 1 : 1 + changed.bytes / (origin.bytes || 1);
  const grown = { bytes: bytes * Math.min(GROWTH_MAX, growth), elementBytesMax };
  return joined(grown, { ...others, bytes: othersBytes });
}

/** Undefined if the command fails. */
function* measure({ call, node, request }: Measuring): Work<Elements | undefined> {
  const { command, out, slot, domain } = call;
  const { hits, misses } = domain;
  const measured = { ...NO_ELEMENTS };
  function* work(): Work {
    yield* andThen(request.command.run?.(call));
  }
  Object.assign(call, { command: request.command, out: discarded, slot: request.slot, measured });
  yield* runCommand(node, call, work(), 0);
  const result = call.failed ? undefined : measured;
  Object.assign(call, { command, out, slot, measured: undefined, failed: false });
  Object.assign(domain, { hits, misses });
  discarded.clear();
  yield;
  call.load(request);
  return result;
}
