/**
 * Estimates the memory that a transaction needs, by following the sizes of its keys through it.
 *
 * A stored result, such as that of `SINTERSTORE`, is first bounded by its sources. If such bounds add
 * up to much, each result is measured instead: see `result-sizes.ts`.
 */
import { argumentNeedsOf, type Reservation } from './argument-needs.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { extraGrowthOf, ownGrowthOf, UNKNOWN_SIZES, UNSHRUNK_SIZES } from './growth.ts';
import { heldOf, itemCountOf, NONE_HELD } from './held-items.ts';
import { elementsIn, elementsOf, joined, NO_ELEMENTS, type Elements } from './key-contents.ts';
import { KeySizes, Sources, type KeySize } from './key-sizes.ts';
import { layoutGrowthOf, resultGrowthOf } from './layout-growth.ts';
import type { CommandHost } from './long-work.ts';
import { headroomOf, MARGIN_BYTES } from './memory-check.ts';
import { QueuedDatabases, type QueuedDatabasesHost } from './queued-databases.ts';
import { reserve } from './reservations.ts';
import { resultOf } from './result-sizes.ts';
import { restoreRequest, saveRequest } from './saved-request.ts';
import type { Transaction } from './transaction.ts';
import { storedBy, trimmedBy } from './trimmed-items.ts';
import { STEP_ITEMS, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

type NeedsHost = CommandHost & QueuedDatabasesHost & Pick<WorkHost, 'suspensions' | 'cluster'>;

interface Needs extends Reservation {
  /** Whether measuring can lower it. */
  isLoose: boolean;
  /** Whether delivering in batches can. */
  hasGroups: boolean;
}

/** `batched`: measured, and `XREADGROUP` delivers only a batch. */
type Method = 'bounded' | 'measured' | 'batched';

/** No element of a restored value takes less. */
const ELEMENT_BYTES_MIN = 4;

/** Lowers `extraBytesMax` by the strings that are long enough already. */
export function creditPresentSizes(call: Call, transaction: Transaction): void {
  const request = saveRequest(call);
  let [bytes, sizes] = [0, UNSHRUNK_SIZES];
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const { command } = transaction;
    call.load(transaction);
    bytes += extraGrowthOf(call, command, sizes);
    const isEdit = command.deniesOom && command.hasOneKey && !command.replacesValues;
    if (!command.isRead && !isEdit) sizes = UNKNOWN_SIZES;
  }
  transaction.extraBytesMax = bytes;
  restoreRequest(call, request);
}

/** Pins the keys of all its commands, and reserves their peak. Leaves another request in `call`. */
export function* reserveForTransaction(
  call: Call,
  node: NeedsHost,
  transaction: Transaction,
): Work<boolean> {
  const { engine, domain } = call;
  const settle = (needs: Reservation): Work<boolean> => awaitAndReserve(call, node, needs);
  const bound = yield* argumentNeedsOf(call, transaction);
  if (bound !== undefined) {
    node.atomic.claim.unheldBytes = bound.bytes - bound.certainBytes;
    if (yield* settle(bound)) return true;
    node.atomic.claim.unheldBytes = 0;
  }
  const needs = yield* needsOf(call, node, transaction, 'bounded');
  // Other requests cannot have what is reserved in vain.
  const isHarmless =
    !needs.isLoose ||
    needs.bytes <= headroomOf(call) ||
    engine.allocator.isFreeFor(domain, 2 * needs.bytes);
  if (isHarmless && (yield* settle(needs))) return true;
  if (needs.isLoose && (yield* settle(yield* needsOf(call, node, transaction, 'measured'))))
    return true;
  if (!needs.hasGroups) return false;
  node.atomic.memory.deliversBatches = true;
  return yield* settle(yield* needsOf(call, node, transaction, 'batched'));
}

function* awaitAndReserve(call: Call, node: NeedsHost, needs: Reservation): Work<boolean> {
  const { bytes, certainBytes } = needs;
  yield* node.suspensions.memory.awaitRoom(call, bytes);
  return yield* reserve(call, node, bytes, Math.min(bytes, certainBytes));
}

function* yieldThen(resume: () => void): Work {
  yield;
  resume();
}

function* needsOf(
  call: Call,
  node: NeedsHost,
  transaction: Transaction,
  method: Method,
): Work<Needs> {
  const measures = method !== 'bounded';
  const reload = (): void => void call.load(transaction);
  const pause = (): Work => yieldThen(reload);
  const walkPause = measures ? pause : undefined;
  const sizes = new KeySizes();
  const databases = new QueuedDatabases(call, node);
  const needs = { bytes: 0, certainBytes: 0, isLoose: false, hasGroups: false };
  let [bytes, keysSeen, heldBytesMax] = [0, 0, 0];
  // An admitted transaction has half of the headroom to spare.
  let layoutBytes = transaction.deniesOom ? -headroomOf(call) / 2 : MARGIN_BYTES;
  const addElements = (size: KeySize, count: number): void => {
    const addedBytes = layoutGrowthOf(call, transaction.command, size, count);
    layoutBytes += addedBytes;
    sizes.sourceBytes += addedBytes;
    size.count += count;
  };
  for (let index = 0; index < transaction.count && node.atomic.abortedWith === undefined; index++) {
    transaction.seek(index);
    const { command } = transaction;
    const { fullName, spec } = command;
    reload();
    if (fullName === 'select') call.domain = databases.at(1) ?? call.domain;
    if (fullName === 'swapdb') databases.swap();
    const { domain } = call;
    const sources = (sizes.sources = new Sources());
    const writes: Array<{ use: Use; size: KeySize }> = [];
    const moveGroup = spec.movesGroup?.(call, method === 'batched');
    let [isNew, pendingBytes] = [false, 0];
    for (const { at, use, databaseAt } of keyUsesOf(call, command)) {
      if (databaseAt !== 0) call.domain = databases.at(databaseAt) ?? domain;
      const size = sizes.use(call, at);
      call.domain = domain;
      isNew = size.isOriginal && size.bytesMax === 0;
      const addedBytes = moveGroup?.(at, size) ?? 0;
      size.bytesMax += addedBytes;
      pendingBytes += addedBytes;
      if (use === 'read') sources.add(size, at);
      else if (use === 'remove') bytes -= removed(size);
      else writes.push({ use, size });
      if (++keysSeen % STEP_ITEMS === 0) yield* pause();
    }
    needs.hasGroups ||= pendingBytes > 0;
    let extraBytes = moveGroup ? pendingBytes : extraGrowthOf(call, command, sizes);
    if (spec.measuresExtra !== undefined && writes.length > 0)
      extraBytes = yield* spec.measuresExtra(call, writes[0].size, pause);
    let result: Elements | undefined;
    if (command.storesResult && writes.length > 0) {
      extraBytes += resultGrowthOf(call, command, sources, extraBytes);
      const measuring = { call, node, request: transaction, pause };
      if (measures) result = yield* resultOf(measuring, sources, extraBytes);
      extraBytes = Math.min(extraBytes, result?.bytes ?? Infinity);
      needs.isLoose = true;
    }
    const growth = ownGrowthOf(call, command) + extraBytes;
    // `SORT` can store the values of other keys.
    if (fullName === 'sort' || moveGroup || sources.bytes === undefined)
      sizes.sourceBytes += growth;
    const replaced = writes.reduce((count, { use }) => count + Number(use === 'replace'), 0);
    let moved: KeySize | undefined;
    let trimmedBytes = 0;
    if (replaced === 0) bytes += growth;
    for (const { use, size } of writes) {
      const before = size.bytes;
      if (use === 'edit') {
        const held = size.isOriginal ? yield* heldOf(call, command, reload) : NONE_HELD;
        if (command.deniesOom) {
          addElements(size, itemCountOf(call, command) - held.count);
          size.changed = joined(size.changed, elementsIn(call));
        } else {
          size.mayBeMissing = true;
        }
        trimmedBytes = trimmedBy(call, command, size, growth - held.bytes);
        size.bytes += growth - held.bytes - trimmedBytes;
        size.bytesMax += growth - held.bytes;
        bytes -= held.bytes;
        layoutBytes += Math.max(0, held.bytesMax - heldBytesMax);
        heldBytesMax = Math.max(heldBytesMax, held.bytesMax);
      } else if (use === 'replace') {
        const movedBytes = fullName === 'rename' ? (moved?.bytes ?? 0) : 0;
        const source = fullName === 'copy' ? sources.first?.size : moved;
        if (source !== undefined) {
          const isForced = fullName === 'rename' || call.hasOption('replace');
          yield* takeOver(call, size, source, isForced, walkPause);
        } else {
          const bytesMax = growth / replaced;
          size.changed = { bytes: bytesMax, elementBytesMax: result?.elementBytesMax ?? bytesMax };
          size.mayBeMissing = true;
        }
        size.isCountedWhole = false;
        forgetLayout(size);
        // A write with a condition may keep the larger value.
        size.bytes = Math.max(before, growth / replaced, movedBytes);
        size.bytesMax = Math.max(size.bytesMax, size.bytes, moved?.bytesMax ?? 0);
        const restored = fullName.startsWith('restore') ? growth / ELEMENT_BYTES_MIN : 0;
        size.count = Math.max(size.count, sources.countIn(extraBytes), moved?.count ?? restored);
        bytes += size.bytes - before - movedBytes;
      } else {
        if (use === 'receive') {
          addElements(size, 1);
          let gained = elementsIn(call);
          if (moved !== undefined && spec.group === 'list') {
            // Any element of a list may be the one that is moved.
            const { elementBytesMax } = yield* elementsOf(call, moved, walkPause);
            gained = { bytes: elementBytesMax, elementBytesMax };
            needs.isLoose = true;
          }
          size.bytesMax = Math.min(sizes.sourceBytes, size.bytesMax + gained.bytes);
          size.changed = joined(size.changed, gained);
        }
        size.bytesMax += growth;
        moved = { ...size, bytesMax: size.bytesMax + size.layoutBytes };
        size.bytes = 0;
        size.mayBeMissing ||= use === 'move';
      }
      // Such as `LMOVE`, unlike `RENAME`, leaves the other elements.
      size.isOriginal &&= use === 'edit' || (use !== 'replace' && spec.group !== 'generic');
      if (use !== 'edit') size.added = result && storedBy(command, result, size.bytes - before);
      size.isEdited = true;
      size.isPlainSet ||=
        spec.group === 'set' ||
        moved?.isPlainSet === true ||
        (fullName === 'copy' && sources.first?.size.isPlainSet === true);
      if (++keysSeen % STEP_ITEMS === 0) yield* pause();
    }
    needs.bytes = Math.max(needs.bytes, bytes + Math.max(0, layoutBytes));
    bytes -= trimmedBytes;
    if (isNew && command.deniesOom)
      needs.certainBytes += call.ends[call.count - 1] - call.starts[1];
    if (index % STEP_ITEMS === STEP_ITEMS - 1) yield;
  }
  call.domain = call.session.domain;
  return needs;
}

/** Notes the key's removal, and returns the memory that this gives back. */
function removed(size: KeySize): number {
  const { bytes } = size;
  size.bytes = size.bytesMax = size.count = 0;
  forgetLayout(size);
  size.isOriginal = false;
  size.changed = NO_ELEMENTS;
  size.mayBeMissing = true;
  return bytes;
}

/** The key may get another value. */
function forgetLayout(size: KeySize): void {
  size.isLarge = false;
  size.layoutBytes = 0;
  size.positions = size.added = undefined;
}

/** Notes the elements that a key has after the source is renamed, copied or moved to it. */
function* takeOver(
  call: Call,
  size: KeySize,
  source: KeySize,
  isForced: boolean,
  pause?: () => Work,
): Work {
  if (size.bytesMax === 0 || (isForced && !source.mayBeMissing)) {
    const { origin, changed, mayBeMissing } = source;
    Object.assign(size, { origin, changed, mayBeMissing });
  } else {
    // The command may fail, and leave the key as it is.
    size.changed = joined(size.changed, yield* elementsOf(call, source, pause));
  }
}

/** `move`: its data may go to another key. `receive`: it gets an element of such a key. */
type Use = 'read' | 'edit' | 'replace' | 'move' | 'receive' | 'remove';

/** Each key's argument, and that of its database, or 0 for the current one. */
function* keyUsesOf(
  call: Call,
  command: Command,
): Generator<{ at: number; use: Use; databaseAt: number }> {
  let databaseAt = 0;
  for (let at = 3; command.fullName === 'copy' && at + 1 < call.count; at++)
    if (call.is(at, 'db')) databaseAt = ++at;
  const keys = command.keysOf(call);
  const restore = keys.save();
  // Another request may overwrite them during a pause.
  for (let key = 0; key < keys.count; key++, restore()) {
    const use = useOf(command, keys.accessAt(key, call).flags);
    yield { at: keys.at(key), use, databaseAt: key === 1 ? databaseAt : 0 };
  }
  if (command.fullName === 'move') yield { at: 1, use: 'replace', databaseAt: 2 };
}

function useOf(command: Command, flags: readonly string[]): Use {
  if (flags.includes('RO') || !command.isWrite) return 'read';
  if (command.fullName === 'del' || command.fullName === 'unlink') return 'remove';
  if (command.replacesValues || command.storesResult || flags.includes('OW')) return 'replace';
  const isInPlace = command.hasOneKey || command.fullName === 'pfmerge';
  if (isInPlace && !command.writesOtherDatabase) return 'edit';
  return flags.includes('insert') ? 'receive' : 'move';
}
