/** Estimates the memory that a transaction needs, by following the sizes of its keys through it. */
import type { Domain } from '../../engine/index.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { growthOf, numberAt, sizeAt, type Sizes } from './growth.ts';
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
    const isOriginal = hasRoom || pins.count > pinsBefore;
    const bytesMax = ref === 0 ? 0 : engine.arena.recordBytes(ref);
    const size = this.#known.get(id) ?? { bytes: isOriginal ? bytesMax : 0, bytesMax, isOriginal };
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
  const sizes = new KeySizes();
  let [bytes, peakBytes, certainBytes, keysSeen] = [0, 0, 0, 0];
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const { command } = transaction;
    const keys = command.keysOf(call.load(transaction));
    if (command.fullName === 'select') call.domain = selected(call, databases);
    const uses = Array.from({ length: keys.count }, (_, key) => ({
      at: keys.at(key),
      use: useOf(call, command, keys.accessAt(key, call).flags),
    }));
    const growth = growthOf(call, command, sizes);
    const replaced = uses.reduce((count, { use }) => count + Number(use === 'replace'), 0);
    let [isNew, movedBytes] = [false, 0];
    if (replaced === 0) bytes += growth;
    for (const { at, use } of uses) {
      const size = sizes.use(call, at);
      isNew = size.isOriginal && size.bytesMax === 0;
      if (use === 'edit') {
        const heldBytes = size.isOriginal ? yield* heldBytesOf(call, command, reload) : 0;
        size.bytes += growth - heldBytes;
        size.bytesMax += growth - heldBytes;
        bytes -= heldBytes;
      } else if (use === 'move') {
        movedBytes = size.bytesMax;
        Object.assign(size, { bytes: 0, isOriginal: false });
      } else if (use !== 'read') {
        // A write with a condition may keep the larger value.
        const after = use === 'replace' ? Math.max(size.bytes, growth / replaced) : 0;
        const bytesMax = use === 'replace' ? Math.max(size.bytesMax, after, movedBytes) : 0;
        bytes += after - size.bytes;
        Object.assign(size, { bytes: after, bytesMax, isOriginal: false });
      }
      if (++keysSeen % STEP_ITEMS !== 0) continue;
      yield;
      reload();
    }
    peakBytes = Math.max(peakBytes, bytes);
    if (isNew && command.deniesOom) certainBytes += call.ends[call.count - 1] - call.starts[1];
    if (index % STEP_ITEMS === 0 && uses.length === 0) yield;
  }
  call.domain = call.session.domain;
  return yield* reserve(call, peakBytes, Math.min(peakBytes, certainBytes));
}

function selected(call: Call, databases: Pick<Databases, 'find'>): Domain {
  const domain = databases.find(call.session, numberAt(call, 1));
  return typeof domain === 'string' ? call.domain : domain;
}

/** `move`: its data may go to another key. A key in another database is not followed. */
function useOf(call: Call, command: Command, flags: readonly string[]) {
  if (flags.includes('RO') || !command.isWrite) return 'read';
  if (command.fullName === 'copy' && call.hasOption('db')) return 'read';
  if (command.fullName === 'del' || command.fullName === 'unlink') return 'remove';
  if (command.replacesValues || flags.includes('OW')) return 'replace';
  return command.hasOneKey && !command.writesOtherDatabase ? 'edit' : 'move';
}
