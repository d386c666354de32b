/**
 * `--split-batches`: a transaction that only sets and deletes keys, without a condition, is sent as
 * one transaction for each shard. Cache libraries use `MULTI` like this, to save round trips.
 *
 * Each part is atomic; the whole is not, like `MSET` across shards. Nothing is sent unless each
 * command is valid. No part is sent twice.
 */
import { hasFeature } from '../model/index.ts';
import {
  Arguments,
  slotIn,
  type Call,
  type NodeParts,
  type Session,
  type Transaction,
} from '../node/index.ts';
import { encodeRequest, writeArrayHeader, writeBulk } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { elementsOf, isError, joinBy, JoinedReply, type Join } from './joined-reply.ts';
import type { KeySpaces } from './key-spaces.ts';
import type { NearCaches } from './near-caches.ts';
import { CHANGES, receiverFor } from './request.ts';

const ABORTED = /^EXECABORT (Transaction discarded because of: )?/;

/** Whether each command is a valid write that depends on no other. */
export function isPlainBatch(transaction: Transaction): boolean {
  const request = new Arguments();
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    if (transaction.command.spec.isBatchable?.(request.load(transaction)) !== true) return false;
  }
  return true;
}

/** The transaction of one shard. */
interface Part {
  readonly shard: number;
  readonly out: OutputBuffer;
  /** For each of its commands, the place of the client's command that it is from. */
  readonly places: number[];
}

export interface BatchesHost {
  readonly node: NodeParts;
  readonly spaces: KeySpaces;
  readonly nears: NearCaches;
}

export class Batches {
  /** How many were split. */
  count = 0;
  readonly #host: BatchesHost;

  constructor(host: BatchesHost) {
    this.#host = host;
  }

  areSplitFor({ namespace }: Session): boolean {
    const scopes = this.#host.node.cluster?.options.splitBatches ?? [];
    if (namespace === undefined) return false;
    const tenant = namespace.tenant.record.name;
    return ['*', tenant, `${tenant}/${namespace.record.name}`].some((it) => scopes.includes(it));
  }

  /** Answers `EXEC`. */
  send(call: Call, transaction: Transaction, nowUs: number): void {
    const { session } = call;
    const space = this.#host.spaces.of(session);
    const { parts, joins } = this.#split(call, transaction);
    const mustWait = parts.some(({ shard }) => space.isCongested(shard));
    const place = this.#host.spaces.expectReply(session, mustWait, transaction.bytes);
    if (place === undefined) return;
    this.count++;
    const receiver = new JoinedReply({
      receiver: receiverFor(session),
      number: place,
      ...{ parts: parts.length, join: joinParts(parts, joins), changes: true, takesErrors: true },
    });
    session.proxy.askedSpace = space.id;
    for (const [number, { shard, out, places }] of parts.entries()) {
      encodeRequest(out, ['EXEC']);
      const info = { receiver, number, shard, replies: places.length + 2, sinceUs: nowUs };
      space.submit({ ...info, effect: CHANGES, bytes: out.view() });
    }
  }

  /** `joins` has, for each command, the function that merges its replies from several parts. */
  #split({ session, domain, nowMs }: Call, transaction: Transaction) {
    const { node, spaces, nears } = this.#host;
    const { shardBySlot } = spaces.routing;
    // Earlier releases take only one slot in a transaction.
    const isByShard = hasFeature(node.cluster?.featureVersion ?? 0, 'shardTransactions');
    const parts = new Map<number, Part>();
    const joins: Join[] = [];
    const request = new Arguments();
    for (let place = 0; place < transaction.count; place++) {
      transaction.seek(place);
      const { bytes, starts, ends, count } = request.load(transaction);
      const { hasOneKey, spec } = transaction.command;
      const width = hasOneKey ? count - 1 : transaction.command.keysOf(request).step;
      const keysByPart = new Map<Part, number[]>();
      for (let key = 1; key < count; key += width) {
        const slot = slotIn(domain, bytes, starts[key], ends[key]);
        const shard = shardBySlot[slot];
        const part = parts.get(isByShard ? shard : slot) ?? newPart(shard);
        parts.set(isByShard ? shard : slot, part);
        if (keysByPart.get(part)?.push(key) === undefined) keysByPart.set(part, [key]);
        if (nears.isUsed) nears.wroteInAnyDatabase(slot, nowMs, session);
      }
      for (const [{ out, places }, keys] of keysByPart) {
        places.push(place);
        writeArrayHeader(out, 1 + keys.length * width);
        writeBulk(out, bytes, starts[0], ends[0]);
        for (const key of keys) {
          for (let at = key; at < key + width; at++) writeBulk(out, bytes, starts[at], ends[at]);
        }
      }
      joins.push(joinBy(spec.tips));
    }
    return { parts: [...parts.values()], joins };
  }
}

function newPart(shard: number): Part {
  const out = new OutputBuffer(256);
  encodeRequest(out, ['MULTI']);
  return { shard, out, places: [] };
}

/** Restores the order of the commands. One failed part or command makes `EXEC` an error. */
function joinParts(parts: readonly Part[], joins: readonly Join[]): Join {
  return (out, replies) => {
    const lists = replies.map((reply) => (isError(reply) ? [reply] : elementsOf(reply)));
    const errors = lists.map((list) => list.find(isError)).filter((error) => error !== undefined);
    if (errors.length > 0) {
      // `EXECABORT` would claim that nothing was written.
      const cause = Buffer.from(errors[0]).toString('latin1', 1).replace(ABORTED, '');
      const failed = `${errors.length} of ${parts.length} parts of the split batch failed`;
      out.append(
        Buffer.from(`-ERR ${failed}, and some of its writes may be applied: ${cause}`, 'latin1'),
      );
      return;
    }
    const byPlace = joins.map((): Uint8Array[] => []);
    for (const [part, { places }] of parts.entries()) {
      for (const [index, place] of places.entries()) byPlace[place].push(lists[part][index]);
    }
    writeArrayHeader(out, joins.length);
    for (const [place, join] of joins.entries()) join(out, byPlace[place]);
  };
}
