/**
 * Measures the result that a queued command will store: it runs on the present data, and stores nothing.
 * What the transaction's earlier commands may have added to its sources counts on top.
 */
import type { Call } from './call.ts';
import { UNKNOWN_BYTES } from './growth.ts';
import { joined, NO_ELEMENTS, type Elements, type Sources } from './key-sizes.ts';
import { runCommand, type CommandHost } from './long-work.ts';
import { discarded } from './scan-size.ts';
import type { Transaction } from './transaction.ts';
import { andThen, type Work } from './work.ts';

/** The values of `SORT … GET` are taken to grow like its source, up to this factor. */
const GROWTH_MAX = 1.5;

/** For the transaction's selected command. Undefined if measuring says nothing about it. */
export function* resultOf(
  call: Call,
  node: CommandHost,
  request: Transaction,
  { first, added, hasChanged }: Sources,
  bytesMax: number,
): Work<Elements | undefined> {
  const { spec, fullName } = request.command;
  if (spec.rangeLengthOf === undefined || first === undefined) {
    // A difference grows with each removal from a later source.
    if (hasChanged && fullName.includes('diff')) return undefined;
    const measured = yield* measure(call, node, request);
    return measured && joined(measured, added);
  }
  const { origin, changed } = first.size;
  const { domain } = call;
  const changedBytes = Math.min(
    changed.bytes,
    spec.rangeLengthOf(call) * changed.elementBytesMax || 0,
  );
  request.starts[first.at] = origin.start;
  request.ends[first.at] = origin.end;
  call.domain = origin.domain;
  const { bytes, elementBytesMax } = (yield* measure(call, node, request)) ?? NO_ELEMENTS;
  call.domain = domain;
  const growth = bytesMax < UNKNOWN_BYTES ? 1 : 1 + changed.bytes / (origin.bytes || 1);
  const measured = { bytes: bytes * Math.min(GROWTH_MAX, growth), elementBytesMax };
  return joined(measured, { ...changed, bytes: changedBytes });
}

/** Undefined if the command fails. */
function* measure(call: Call, node: CommandHost, request: Transaction): Work<Elements | undefined> {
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
