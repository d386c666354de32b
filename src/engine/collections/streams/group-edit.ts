/**
 * Edits a consumer group during one command. Changes to the group and its consumers are written by
 * `save`, and changes to pending entries at once.
 *
 * Multiple ids are passed back to back in one array.
 */
import { compareIds, copyId, ID_BYTES, idAt } from './entry-ids.ts';
import {
  draftOf,
  draftOwned,
  findConsumer,
  findPending,
  holdsName,
  isOwnedBy,
  NAME_AT,
  ownerOf,
  putConsumer,
  putGroup,
  putPending,
  rankOfGroup,
  UNKNOWN,
  type Consumer,
  type Group,
  type Pending,
} from './groups.ts';
import { ROW } from './sorted-rows.ts';
import type { Stream } from './stream.ts';

export class GroupEdit {
  readonly group: Group;
  readonly #stream: Stream;
  /** Cache of loaded consumers. Most commands need only one; the others are kept by name. */
  #first: Consumer | undefined;
  #others: Map<string, Consumer> | undefined;

  /** @param stream must be open for editing */
  constructor(stream: Stream, group: Group) {
    this.#stream = stream;
    this.group = group;
  }

  /** Creates a group, which must not exist yet. */
  static make(stream: Stream, name: Uint8Array, lastId: Uint8Array, entriesRead: number): void {
    const number = stream.groupsMade++;
    putGroup(stream.rows, { name, number, lastId, entriesRead, pending: 0, consumers: 0 });
    stream.noteNumbers();
  }

  consumer(name: Uint8Array): Consumer | undefined {
    if (this.#first !== undefined && isSameName(this.#first.name, name)) return this.#first;
    const known = this.#others?.get(keyOf(name));
    if (known !== undefined) return known;
    const found = findConsumer(this.#stream, this.group, name);
    return found && this.#keep(found);
  }

  makeConsumer(name: Uint8Array, nowMs: number): Consumer {
    this.group.consumers++;
    return this.#keep({ name, seenMs: nowMs, activeMs: UNKNOWN, pending: 0 });
  }

  #keep(consumer: Consumer): Consumer {
    if (this.#first === undefined) this.#first = consumer;
    else (this.#others ??= new Map()).set(keyOf(consumer.name), consumer);
    return consumer;
  }

  /** Assigns an entry to a consumer, taking it from its previous owner if it has one. */
  give(consumer: Consumer, id: Uint8Array, deliveredMs: number, times: number): void {
    const { group } = this;
    const { rows } = this.#stream;
    const before = findPending(this.#stream, group, id);
    const isOwn = before !== undefined && isOwnedBy(rows, consumer.name);
    if (before === undefined) group.pending++;
    else if (!isOwn) this.#take(ownerOf(rows), id, 0, 1);
    if (!isOwn) {
      consumer.pending++;
      draftOwned(rows, group, consumer.name).id(id);
      rows.putDraft(rows.seekDraft());
    }
    putPending(rows, group, consumer, { id, deliveredMs, times });
  }

  /** Assigns newly delivered entries, in id order. They usually follow all pending ones. */
  giveNew(consumer: Consumer, ids: Uint8Array, count: number, deliveredMs: number): void {
    const { group } = this;
    const { rows } = this.#stream;
    const draft = draftOf(rows, ROW.pending, group.number).id(ids);
    const rank = rows.seekDraft();
    if (rows.beginsAsDraft(NAME_AT)) {
      for (let index = 0; index < count; index++) {
        this.give(consumer, idAt(ids, index * ID_BYTES), deliveredMs, 1);
      }
      return;
    }
    draft.double(deliveredMs).double(1).bytes(consumer.name);
    this.#insertDrafts(rank, NAME_AT, ids, count);
    const idStart = draftOwned(rows, group, consumer.name).id(ids).out.length - ID_BYTES;
    this.#insertDrafts(rows.seekDraft(), idStart, ids, count);
    group.pending += count;
    consumer.pending += count;
  }

  /** Inserts the draft once for each id, which is put at `idStart` in it. */
  #insertDrafts(rank: number, idStart: number, ids: Uint8Array, count: number): void {
    const { rows } = this.#stream;
    const { out } = rows.draft;
    rows.insertMany(rank, count, out, (index) => copyId(ids, index * ID_BYTES, out.bytes, idStart));
  }

  /** Removes entries from the pending list, and returns how many were in it. */
  release(ids: Uint8Array, count: number): number {
    const { group } = this;
    const { rows } = this.#stream;
    const before = group.pending;
    for (let index = 0; index < count;) {
      draftOf(rows, ROW.pending, group.number).id(ids, index * ID_BYTES);
      const rank = rows.seekDraft();
      if (!rows.isFound) {
        index++;
        continue;
      }
      const known = this.#first?.name;
      const owner = known !== undefined && isOwnedBy(rows, known) ? known : ownerOf(rows);
      // Adjacent entries of one consumer are adjacent in its `owned` rows too: remove together.
      let together = 1;
      while (index + together < count && this.#isNext(owner, ids, index + together)) together++;
      if (index + 1 === count) rows.removeFound(rank);
      else rows.remove(rank, together);
      group.pending -= together;
      this.#take(owner, ids, index, together);
      index += together;
    }
    return before - group.pending;
  }

  /** Advances to the next row, and checks that it is the pending row of this id and consumer. */
  #isNext(owner: Uint8Array, ids: Uint8Array, index: number): boolean {
    const { rows } = this.#stream;
    rows.seekNext();
    if (!rows.beginsAsDraft(NAME_AT) || !isOwnedBy(rows, owner)) return false;
    return compareIds(rows.octets, rows.nameStart + NAME_AT, ids, index * ID_BYTES) === 0;
  }

  /** Removes `count` consecutive `owned` rows of a consumer, from the id at `index` on. */
  #take(name: Uint8Array, ids: Uint8Array, index: number, count: number): void {
    const { rows } = this.#stream;
    draftOwned(rows, this.group, name).id(ids, index * ID_BYTES);
    const rank = rows.seekDraft();
    if (count === 1) rows.removeFound(rank);
    else rows.remove(rank, count);
    const consumer = this.consumer(name);
    if (consumer !== undefined) consumer.pending -= count;
  }

  /** Removes the first `count` of a consumer's pending entries. */
  releaseOwned(consumer: Consumer, count: number): void {
    if (count === 0) return;
    const { group } = this;
    const { rows } = this.#stream;
    const ids = new Uint8Array(count * ID_BYTES);
    const idStart = draftOwned(rows, group, consumer.name).out.length;
    rows.seekDraft();
    for (let at = 0; at < ids.length; at += ID_BYTES, rows.seekNext()) {
      copyId(rows.octets, rows.nameStart + idStart, ids, at);
    }
    this.#cutPending(ids, 0, count);
    draftOwned(rows, group, consumer.name);
    rows.remove(rows.seekDraft(), count);
    consumer.pending -= count;
    group.pending -= count;
  }

  /** Removes a consumer with its pending entries, and returns their count. */
  removeConsumer(consumer: Consumer): number {
    const { group } = this;
    const { rows } = this.#stream;
    const { pending, name } = consumer;
    this.releaseOwned(consumer, pending);
    draftOf(rows, ROW.consumer, group.number).bytes(name);
    this.#cutDraft();
    if (consumer === this.#first) this.#first = undefined;
    else this.#others?.delete(keyOf(name));
    group.consumers--;
    return pending;
  }

  /** Removes the pending rows of sorted ids, as ranges wherever the rows are contiguous. */
  #cutPending(ids: Uint8Array, first: number, end: number): void {
    const { rows } = this.#stream;
    const [from, last] = [first, end - 1].map((index) => {
      draftOf(rows, ROW.pending, this.group.number).id(ids, index * ID_BYTES);
      return rows.seekDraft();
    });
    if (last - from === end - first - 1) {
      rows.remove(from, end - first);
      return;
    }
    const middle = (first + end) >>> 1;
    this.#cutPending(ids, middle, end);
    this.#cutPending(ids, first, middle);
  }

  /**
   * Removes the group with all that belongs to it, and returns true. If that is more than `rowsMax` rows,
   * it removes only so many, and the group is unusable until a further call has removed the rest.
   */
  destroy(rowsMax = Infinity): boolean {
    const { rows } = this.#stream;
    const { number, name } = this.group;
    let left = rowsMax;
    for (const kind of [ROW.owned, ROW.pending, ROW.consumer]) {
      const end = rankOfGroup(rows, kind, number + 1);
      const count = Math.min(left, end - rankOfGroup(rows, kind, number));
      if (count > 0) rows.remove(end - count, count);
      if ((left -= count) === 0) return false;
    }
    rows.draft.begin(ROW.group).bytes(name);
    this.#cutDraft();
    return true;
  }

  save(): void {
    const { group } = this;
    const { rows } = this.#stream;
    putGroup(rows, group);
    if (this.#first !== undefined) putConsumer(rows, group, this.#first);
    if (this.#others === undefined) return;
    for (const consumer of this.#others.values()) putConsumer(rows, group, consumer);
  }

  /** Records a redelivery to the same consumer. */
  giveAgain(consumer: Consumer, { id, times }: Pending, deliveredMs: number): void {
    putPending(this.#stream.rows, this.group, consumer, { id, deliveredMs, times: times + 1 });
  }

  /** Removes the row whose name is the draft, if there is one. */
  #cutDraft(): void {
    const { rows } = this.#stream;
    const rank = rows.seekDraft();
    if (rows.isFound) rows.removeFound(rank);
  }
}

function isSameName(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && holdsName(one, 0, other);
}

function keyOf(name: Uint8Array): string {
  return Buffer.from(name.buffer, name.byteOffset, name.length).toString('latin1');
}
