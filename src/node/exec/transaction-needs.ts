/** Estimates the memory that a transaction needs, by following the sizes of its keys through it. */
import type { Domain } from '../../engine/index.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { extraGrowthOf, numberAt, ownGrowthOf, sizeAt, type Sizes } from './growth.ts';
import { heldBytesOf } from './held-items.ts';
import type { Databases } from './numbered-databases.ts';
import { reserve } from './reservations.ts';
import type { Transaction } from './transaction.ts';
import { STEP_ITEMS, type Work } from './work.ts';

/** What is known of a key after the commands so far. */
interface KeySize {
  /** The memory that its removal is certain to give back to the estimate. */
  bytes: number;
  /** The most that a copy of it can take. */
  bytesMax: number;
  /** Whether it still has the elements that it had before the transaction. */
  isOriginal: boolean;
}

/** Further keys get no credit when they are used again. */
const SIZES_MAX = 65_536;

/** A collision only makes the estimate less exact. */
const idOf = ({ engine, domain, bytes, starts, ends }: Call, at: number): number =>
  engine.hash.of(bytes, starts[at], ends[at] - starts[at]) ^ domain.id;

class KeySizes implements Sizes {
  /** The size of all its keys before it, and of the new data so far. No result of them is larger. */
  sourceBytes = 0;
  readonly #known = new Map<number, KeySize>();

  least(call: Call, index: number): number {
    return this.#known.get(idOf(call, index))?.bytes ?? sizeAt(call, index);
  }

  most(call: Call, index: number): number {
    return this.#known.get(idOf(call, index))?.bytesMax ?? sizeAt(call, index);
  }

  /** Pins the key in an argument, and returns its entry. */
  use(call: Call, at: number): KeySize {
    const { engine } = call;
    const { pins } = engine.allocator.claim;
    const [id, pinsBefore, hasRoom] = [idOf(call, at), pins.count, this.#known.size < SIZES_MAX];
    const ref = engine.pin(call.domain, call.bytes, call.starts[at], call.length(at));
    const known = this.#known.get(id);
    if (known !== undefined) return known;
    const isOriginal = hasRoom || pins.count > pinsBefore;
    const bytesMax = ref === 0 ? 0 : engine.arena.recordBytes(ref);
    this.sourceBytes += bytesMax;
    const size = { bytes: isOriginal ? bytesMax : 0, bytesMax, isOriginal };
    if (hasRoom) this.#known.set(id, size);
    return size;
  }
}

/** Pins the keys of all its commands, and reserves their peak. Leaves another request in `call`. */
export function* reserveForTransaction(
  call: Call,
  transaction: Transaction,
  databases: Pick<Databases, 'find'>,
): Work<boolean> {
  const reload = (): void => void call.load(transaction);
  function* pause(): Work {
    yield;
    reload();
  }
  const sizes = new KeySizes();
  const domainAt = (index: number): Domain => {
    const domain = databases.find(call.session, numberAt(call, index));
    return typeof domain === 'string' ? call.domain : domain;
  };
  let [bytes, peakBytes, certainBytes, keysSeen] = [0, 0, 0, 0];
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const { command } = transaction;
    call.load(transaction);
    if (command.fullName === 'select') call.domain = domainAt(1);
    const { domain } = call;
    const writes: Array<{ use: Use; size: KeySize }> = [];
    let [isNew, hasSources] = [false, false];
    for (const { at, use, databaseAt } of keyUsesOf(call, command)) {
      if (databaseAt !== 0) call.domain = domainAt(databaseAt);
      const size = sizes.use(call, at);
      call.domain = domain;
      isNew = size.isOriginal && size.bytesMax === 0;
      if (use === 'read') hasSources = true;
      else writes.push({ use, size });
      if (++keysSeen % STEP_ITEMS === 0) yield* pause();
    }
    // `SORT` can store the values of other keys.
    const isDerived = command.fullName !== 'sort' && hasSources;
    const extraBytes = extraGrowthOf(call, command, sizes);
    const growth =
      ownGrowthOf(call, command) + Math.min(extraBytes, isDerived ? sizes.sourceBytes : Infinity);
    if (!isDerived) sizes.sourceBytes += growth;
    const replaced = writes.reduce((count, { use }) => count + Number(use === 'replace'), 0);
    let movedBytes = 0;
    if (replaced === 0) bytes += growth;
    for (const { use, size } of writes) {
      if (use === 'edit') {
        const heldBytes = size.isOriginal ? yield* heldBytesOf(call, command, reload) : 0;
        size.bytes += growth - heldBytes;
        size.bytesMax += growth - heldBytes;
        bytes -= heldBytes;
      } else {
        // A write with a condition may keep the larger value.
        const after = use === 'replace' ? Math.max(size.bytes, growth / replaced) : 0;
        if (use === 'move') movedBytes = size.bytesMax;
        else bytes += after - size.bytes;
        if (use === 'replace') size.bytesMax = Math.max(size.bytesMax, after, movedBytes);
        if (use === 'remove') size.bytesMax = 0;
        [size.bytes, size.isOriginal] = [after, false];
      }
      if (++keysSeen % STEP_ITEMS === 0) yield* pause();
    }
    peakBytes = Math.max(peakBytes, bytes);
    if (isNew && command.deniesOom) certainBytes += call.ends[call.count - 1] - call.starts[1];
    if (index % STEP_ITEMS === STEP_ITEMS - 1) yield;
  }
  call.domain = call.session.domain;
  return yield* reserve(call, peakBytes, Math.min(peakBytes, certainBytes));
}

/** `move`: its data may go to another key. */
type Use = 'read' | 'edit' | 'replace' | 'move' | 'remove';

/** Each key's argument, and that of its database, or 0 for the current one. */
function* keyUsesOf(
  call: Call,
  command: Command,
): Generator<{ at: number; use: Use; databaseAt: number }> {
  let databaseAt = 0;
  for (let at = 3; command.fullName === 'copy' && at + 1 < call.count; at++)
    if (call.is(at, 'db')) databaseAt = ++at;
  for (let key = 0, { count } = command.keysOf(call); key < count; key++) {
    // Another request may have overwritten them during a pause.
    const keys = command.keysOf(call);
    const use = useOf(command, keys.accessAt(key, call).flags);
    yield { at: keys.at(key), use, databaseAt: key === 1 ? databaseAt : 0 };
  }
  if (command.fullName === 'move') yield { at: 1, use: 'replace', databaseAt: 2 };
}

function useOf(command: Command, flags: readonly string[]): Use {
  if (flags.includes('RO') || !command.isWrite) return 'read';
  if (command.fullName === 'del' || command.fullName === 'unlink') return 'remove';
  if (command.replacesValues || flags.includes('OW')) return 'replace';
  return command.hasOneKey && !command.writesOtherDatabase ? 'edit' : 'move';
}
