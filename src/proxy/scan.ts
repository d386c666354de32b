/** One call of `SCAN`: node by node, or shard by shard. `scan-cursor.ts` says when and why. */
import { clusterCursor, OTHER_EPOCH, readClusterCursor } from '../node/index.ts';
import { writeArrayHeader, writeBulkText } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { elementsOf, headerEnd, isError } from './joined-reply.ts';
import type { KeySpace } from './key-space.ts';
import { encoded, give, giveError, READS, whenWhole, type ReplyReceiver } from './request.ts';
import {
  FIRST_SHARD,
  markOf,
  nodeCursor,
  POSITION_UNIT,
  shardCursor,
  type NodePlace,
  type ShardPlace,
} from './scan-cursor.ts';

const ARRAY_MARK = 0x2a;
const BULK_MARK = 0x24;
/** Requests to nodes for one call: many shards may be empty. */
const STEPS_MAX = 64;
/** What a node of an earlier release replies to `EPOCH`. */
const UNKNOWN_OPTION = 'ERR syntax error';

export interface ScanRequest {
  readonly space: KeySpace;
  readonly shardOf: (slot: number) => number;
  /** The epoch of the map that the cursor was decoded with. */
  readonly epoch: number;
  /** One of `MARKS`, for the cursor that it returns. */
  readonly marks: number;
  readonly nowUs: () => number;
  /** The arguments after the cursor, and their `COUNT`. */
  readonly options: readonly Uint8Array[];
  readonly count: number;
  readonly receiver: ReplyReceiver;
  readonly number: number;
}

/** Where a node would continue; undefined: it is done. */
type Next = ReturnType<typeof readClusterCursor>;

/** Whether a cursor that rounds the position would advance. */
const advances = (from: number, to: number): boolean => to >= from + POSITION_UNIT;

export class Scan {
  readonly #request: ScanRequest;
  /** Runs of keys, still encoded. */
  readonly #keys: Uint8Array[] = [];
  #found = 0;
  #steps = 0;

  constructor(request: ScanRequest) {
    this.#request = request;
  }

  start(place: ShardPlace | NodePlace): void {
    if ('stops' in place) this.#walkNode(place);
    else this.#beginShard(place);
  }

  get #hasEnough(): boolean {
    return this.#found >= this.#request.count || this.#steps >= STEPS_MAX;
  }

  #walkNode({ stops, position }: NodePlace): void {
    const [stop, ...later] = stops;
    const cursor = clusterCursor('0', stop.slot, position);
    const onNext = (next: Next): void => {
      if (next === undefined) {
        if (later.length === 0) this.#finish(0);
        else if (this.#hasEnough) this.#finish(nodeCursor(later[0], 0));
        else this.#walkNode({ stops: later, position: 0 });
      } else if (advances(position, next.position)) {
        this.#finish(nodeCursor(stop, next.position));
      } else {
        this.#walkNode({ stops, position: next.position });
      }
    };
    const onError = (reply: Uint8Array): void => {
      const text = Buffer.from(reply).toString('latin1', 1).trimEnd();
      if (text === OTHER_EPOCH || text === UNKNOWN_OPTION) this.#beginShard(FIRST_SHARD);
      else give(this.#request, reply);
    };
    this.#ask(stop.slot, [cursor, 'EPOCH', String(this.#request.epoch)], onNext, onError);
  }

  /** The primary says which node it is: a position is valid only at the node that gave it. */
  #beginShard({ slot, position, mark, marks }: ShardPlace): void {
    this.#ask(slot, ['0'], (next) => {
      const fingerprint = next?.fingerprint ?? '0';
      this.#walkShard(fingerprint, slot, markOf(fingerprint, marks) === mark ? position : 0);
    });
  }

  #walkShard(fingerprint: string, slot: number, position: number): void {
    const { marks } = this.#request;
    this.#ask(slot, [clusterCursor(fingerprint, slot, position)], (next) => {
      if (next === undefined) this.#finish(0);
      else if (this.#hasEnough && (next.slot !== slot || advances(position, next.position)))
        this.#finish(shardCursor({ ...next, mark: markOf(next.fingerprint, marks), marks }));
      else this.#walkShard(next.fingerprint, next.slot, next.position);
    });
  }

  #ask(
    slot: number,
    words: readonly string[],
    onNext: (next: Next) => void,
    onError = (reply: Uint8Array): void => give(this.#request, reply),
  ): void {
    const { space, shardOf, options, nowUs } = this.#request;
    this.#steps++;
    const receiver = whenWhole(this.#request.receiver, (reply) => {
      if (isError(reply)) {
        onError(reply);
        return;
      }
      const cursor = this.#takeKeys(reply);
      if (cursor === undefined) giveError(this.#request, 'ERR a node sent an unexpected reply');
      else onNext(readClusterCursor(cursor));
    });
    const bytes = encoded(['CLUSTERSCAN', ...words, ...options]);
    const info = { receiver, number: 0, shard: shardOf(slot), effect: READS, replies: 1 } as const;
    space.submit({ ...info, sinceUs: nowUs(), bytes });
  }

  /** Collects the keys and returns the cursor, or undefined if the reply is malformed. */
  #takeKeys(reply: Uint8Array): string | undefined {
    const [cursor, keys, ...rest]: ReadonlyArray<Uint8Array | undefined> =
      reply[0] === ARRAY_MARK ? elementsOf(reply) : [];
    if (cursor?.[0] !== BULK_MARK || keys?.[0] !== ARRAY_MARK || rest.length > 0) return undefined;
    const all = elementsOf(keys);
    if (all.some(([mark]) => mark !== BULK_MARK)) return undefined;
    this.#keys.push(keys.subarray(headerEnd(keys)));
    this.#found += all.length;
    return Buffer.from(cursor).toString('latin1').split('\r\n')[1];
  }

  #finish(cursor: number): void {
    const out = new OutputBuffer(1024);
    writeArrayHeader(out, 2);
    writeBulkText(out, String(cursor));
    writeArrayHeader(out, this.#found);
    for (const keys of this.#keys) out.append(keys);
    give(this.#request, out.view());
  }
}
