/**
 * Collections that a command puts together and stores whole, in steps between which others are served.
 *
 * What takes no longer than a turn is stored at once. Else the client's request is held back, and so is who would
 * change its keys. Meanwhile the elements are put into a collection at a key of its own, where nobody can see it,
 * and followers are sent them piece by piece. Then the request is carried out once more: it gives that
 * collection the right key, here and at the followers, which takes no time. Where a key has changed all the same,
 * as by its deadline, all of it begins anew.
 */
import {
  EDIT,
  KEY_LENGTH_MAX,
  type Collection,
  type CollectionType,
  type Domain,
} from '../../engine/index.ts';
import { OutputBuffer } from '../../runtime/index.ts';
import { DUTY } from '../cluster/routing.ts';
import type { Session } from '../connection/session.ts';
import type { NodeParts } from '../node-parts.ts';
import { slotIn } from '../slots.ts';
import type { Watcher } from '../watching/watched.ts';
import type { Call } from './call.ts';
import { ERRORS } from './errors.ts';
import { KeyHolds } from './key-holds.ts';
import type { LongReply } from './long-reply.ts';
import { Maker } from './maker.ts';
import { WorkInSteps, type Work } from './work-in-steps.ts';

/** The most that is stored in the command's own turn. */
const AT_ONCE_BYTES = 32 * 1024;
/** For a collection's record, and for parts that are halved. */
const ROOM_BYTES = 4096;
const SHARE_OF_PARTS = 3;
/** What is due is seen by nobody. */
const LONG_AGO = 1;
const OPEN = 0x7b;
const CLOSE = 0x7d;
/** What follows the tag in a hidden key: a zero byte and a count. */
const SUFFIX_BYTES_MAX = 17;

export interface Plan {
  /** The argument with the key. */
  readonly key: number;
  readonly type: CollectionType;
  /** What the work reads, opened. */
  readonly reads: readonly Collection[];
  /** What is told of the key; undefined: the command's name says it. */
  readonly event?: string;
  readonly deadlineMs?: number;
  /** Whether the work is done in one turn, since it reads more than `reads`. */
  readonly isAtOnce?: boolean;
  /** Whether it is what is left of the collection that is there. */
  readonly isChange?: boolean;
  make(maker: Maker): Work;
}

/** A collection under way to its key. */
interface Making {
  readonly domain: Domain;
  /** Where it is until then. */
  readonly key: Uint8Array;
  readonly slot: number;
  readonly watcher: Watcher;
  readonly maker: Maker;
  isBegun: boolean;
  /** Whether all elements are there. */
  isWhole: boolean;
  /** Whether the request is to be carried out once more. */
  isOver: boolean;
}

export class StoresInSteps {
  readonly #node: NodeParts;
  readonly holds: KeyHolds;
  readonly #makings = new Map<Session, Making>();
  readonly #scratch = new OutputBuffer(16 * 1024);
  /** That of the last command which was done in its own turn. */
  #spareMaker: Maker | undefined;
  #count = 0;

  constructor(node: NodeParts) {
    this.holds = new KeyHolds(node);
    this.#node = node;
  }

  /**
   * Stores what the plan makes, whatever is at the key; nothing is left there where that is nothing. Replies.
   *
   * @param storeAtOnce stores what takes no time; false after an error reply
   */
  store(call: Call, plan: Plan, storeAtOnce: (maker: Maker) => boolean): void {
    const { session } = call;
    const making = this.#makings.get(session);
    if (making !== undefined) {
      const isSound = making.isWhole && !this.#node.watches.haveChanged(making.watcher);
      const isStored = isSound && this.#finish(call, plan, making);
      this.forget(session);
      if (isStored || call.failed) return;
    }
    const maker = this.#spareMaker ?? new Maker();
    this.#spareMaker = undefined;
    const canHide = this.#beginHiddenKey(call, plan.key);
    const work = new WorkInSteps(this.#node, plan.reads, (reply, self) =>
      this.#make(session, plan, maker, self, reply),
    );
    work.isAtOnce = !canHide || plan.isAtOnce === true;
    this.#node.longCommands.start(call, work);
    if (work.isLong && canHide) {
      this.#begin(call, maker, this.#hiddenKey(call, plan.key));
      return;
    }
    if (work.failure === undefined && storeAtOnce(maker)) writeReply(call, maker);
    if (work.isLong) {
      maker.end();
      return;
    }
    maker.reset();
    this.#spareMaker = maker;
  }

  /** Whether the client's command has begun to store in an earlier turn. */
  isStoring(session: Session): boolean {
    return this.#makings.has(session);
  }

  /** The client's command is over, or the client gone. */
  forget(session: Session): void {
    const making = this.#makings.get(session);
    this.holds.end(session);
    if (making === undefined) return;
    this.#makings.delete(session);
    this.#node.watches.end(making.watcher);
    this.#remove(making);
    making.maker.end();
  }

  /** Ends where all is made, or it is to be given up, or to begin anew. */
  *#make(session: Session, plan: Plan, maker: Maker, work: WorkInSteps, reply: LongReply): Work {
    yield* this.#makeAll(session, plan, maker, work, reply);
    if (work.isLong) reply.end();
    const making = this.#makings.get(session);
    if (making === undefined) return;
    making.isOver = true;
    making.isWhole = maker.isWhole && !maker.hasPieces;
  }

  *#makeAll(session: Session, plan: Plan, maker: Maker, work: WorkInSteps, reply: LongReply): Work {
    const made = plan.make(maker);
    while (made.next().done !== true) {
      if (maker.bytes > this.#node.engine.memoryBytes) {
        reply.failure = ERRORS.noRoom;
        return;
      }
      yield;
      if (work.isLong && !(yield* this.#storePieces(session, plan, work, reply))) return;
    }
    maker.cut();
    maker.isWhole = true;
    reply.failure = maker.reply.failure;
    if (reply.failure !== undefined) return;
    // What is little is stored by the command, in this turn.
    if (!work.isLong && maker.bytes > AT_ONCE_BYTES) {
      work.giveWay();
      yield;
    }
    if (work.isLong) yield* this.#storePieces(session, plan, work, reply);
  }

  /** Stores all elements that there are so far; false where it is to be given up, or to begin anew. */
  *#storePieces(
    session: Session,
    { type }: Plan,
    work: WorkInSteps,
    reply: LongReply,
  ): Generator<undefined, boolean> {
    const making = this.#makings.get(session);
    if (making === undefined) return false;
    while (making.maker.hasPieces) {
      const duty = this.#dutyOf(making.slot);
      if (duty !== DUTY.primary && duty !== DUTY.frozen) return false;
      if (duty === DUTY.primary) {
        const outcome = work.aside(() => this.#storePiece(making, type));
        this.#scratch.clear();
        if (outcome === 'no room') reply.failure = ERRORS.noRoom;
        if (outcome !== 'stored') return false;
      } else {
        work.giveWay();
      }
      yield;
    }
    return true;
  }

  /** While it is not known who serves the slot, nothing changes there. Where that may last, it is nobody's. */
  #dutyOf(slot: number): number {
    const { cluster } = this.#node;
    if (cluster === undefined) return DUTY.primary;
    if (!cluster.isOpen && cluster.leaseDueMs() === 0) return DUTY.none;
    const duty = cluster.routing.dutyOf(slot);
    return duty === DUTY.primary && !cluster.isOpen ? DUTY.frozen : duty;
  }

  /**
   * Adds elements to the collection that nobody sees, as a follower does. It may be gone: a node that has just
   * become the primary takes it for what another has left.
   */
  #storePiece(making: Making, type: CollectionType): 'stored' | 'no room' | 'gone' {
    const { engine, cluster } = this.#node;
    const { collections } = engine;
    const { domain, key, slot } = making;
    const { length } = key;
    const keyAndEdits = this.#scratch;
    keyAndEdits.clear();
    keyAndEdits.append(key);
    if (!making.isBegun) keyAndEdits.append(Uint8Array.of(EDIT.begin, type, 0));
    making.maker.takePiece(keyAndEdits);
    const { bytes, length: end } = keyAndEdits;
    engine.room.mayUseHeadroom = false;
    const partsBytes = (end - length) * SHARE_OF_PARTS + ROOM_BYTES;
    const hasRoom =
      engine.reserveParts(domain, partsBytes) && engine.reserve(domain, length, ROOM_BYTES);
    const found = engine.findCopy(domain, key, 0, length);
    if (!hasRoom) return 'no room';
    if (found === 0 && making.isBegun) return 'gone';
    making.isBegun = true;
    engine.isApplying = true;
    const ref = collections.apply(domain, bytes, 0, length, length, end, found);
    if (ref !== 0) engine.setDeadline(domain, ref, LONG_AGO);
    engine.isApplying = false;
    if (ref === 0) return 'no room';
    if (cluster === undefined) return 'stored';
    const { out } = collections.store.journal;
    out.length = 0;
    out.append(bytes, length, end);
    cluster.replication.changed(domain, key, 0, length, slot, ref);
    out.clear();
    return 'stored';
  }

  /** Gives what was made its key, and replies; false after an error reply, or where it is gone. */
  #finish(call: Call, plan: Plan, making: Making): boolean {
    const { engine, domain, bytes, starts } = call;
    const { arena, collections } = engine;
    const { maker, key } = making;
    const { key: index, event, deadlineMs = 0 } = plan;
    if (maker.elements === 0) {
      removeOld(call, plan);
      writeReply(call, maker);
      return true;
    }
    if (!call.fitsLimits(index, 0)) return false;
    const hasRoom = engine.reserve(domain, call.length(index), ROOM_BYTES);
    const made = engine.findCopy(domain, key, 0, key.length);
    if (!hasRoom) call.fail(ERRORS.noRoom);
    if (!hasRoom || made === 0) return false;
    const to = collections.rename(domain, made, bytes, starts[index], call.length(index));
    if (arena.deadline(to) !== deadlineMs) engine.setDeadline(domain, to, deadlineMs);
    collections.store.journal.becomes(EDIT.take, key, 0, key.length);
    if (event === undefined) call.changed(index, to);
    else call.changedBy(index, to, event);
    writeReply(call, maker);
    return true;
  }

  /**
   * While the shard is held back for a move its stream has to stay where it is: then whoever serves it next
   * removes what is left, whose time was up long ago.
   */
  #remove({ domain, key, slot }: Making): void {
    const { engine, cluster } = this.#node;
    if (cluster?.replication.ofSlot(slot)?.isFrozen === true) return;
    const ref = engine.findCopy(domain, key, 0, key.length);
    if (ref === 0) return;
    engine.remove(domain, ref);
    cluster?.replication.changed(domain, key, 0, key.length, slot, 0);
  }

  /** The command goes on in later turns. */
  #begin(call: Call, maker: Maker, key: Uint8Array): void {
    const { session, domain, command, slot } = call;
    const { watches } = this.#node;
    if (command === undefined) return;
    session.block({ reason: 'steps', request: call.keep() });
    this.holds.add(call, command);
    const watcher: Watcher = { domain, watched: undefined };
    const keys = command.keysOf(call);
    for (let at = 0; at < keys.count; at++) {
      const index = keys.at(at);
      watches.add(watcher, call.bytes, call.starts[index], call.ends[index], slot);
    }
    const state = { isBegun: false, isWhole: false, isOver: false };
    this.#makings.set(session, { domain, key, slot, watcher, maker, ...state });
  }

  /** A key that no client uses, in the slot of the key in an argument. */
  #hiddenKey(call: Call, index: number): Uint8Array {
    const hidden = this.#scratch;
    this.#beginHiddenKey(call, index);
    hidden.append(Buffer.from(`\0${++this.#count}`));
    return hidden.bytes.slice(0, hidden.length);
  }

  /** Writes the hash tag of such a key to `#scratch`; false if there can be no such key. */
  #beginHiddenKey(call: Call, index: number): boolean {
    const { bytes } = call;
    const keyStart = call.starts[index];
    const keyEnd = call.ends[index];
    let open = keyStart;
    while (open < keyEnd && bytes[open] !== OPEN) open++;
    let close = open + 1;
    while (close < keyEnd && bytes[close] !== CLOSE) close++;
    const hasTag = close < keyEnd && close > open + 1;
    const tag = this.#scratch;
    tag.clear();
    tag.reserve(keyEnd - keyStart + 2);
    tag.bytes[tag.length++] = OPEN;
    tag.append(bytes, hasTag ? open + 1 : keyStart, hasTag ? close : keyEnd);
    tag.bytes[tag.length++] = CLOSE;
    // An empty tag does not count: the suffix would change the slot.
    if (tag.bytes[1] === CLOSE && call.domain.slot < 0) return false;
    const isOfSlot = slotIn(call.domain, tag.bytes, 0, tag.length) === call.slotOf(index);
    return isOfSlot && tag.length + SUFFIX_BYTES_MAX <= KEY_LENGTH_MAX;
  }
}

/** Where nothing was made, nothing is left at the key. */
export function removeOld(call: Call, { key, event, isChange = false }: Plan): void {
  const old = call.find(key);
  if (old === 0) return;
  if (isChange && event !== undefined) call.alsoDone(key, event);
  call.remove(key, old);
}

function writeReply({ out }: Call, { reply }: Maker): void {
  reply.begin(out);
  while (!reply.more(out));
}
