/**
 * Offloads reads of hot keys. Nodes report which keys are hot, and the caller sets how stale such a
 * read may be.
 *
 * - Half of that limit is for replicas, which reply only if their lag is within it. Reads are
 *   spread evenly over the primary and its replicas.
 * - For the other half, a reply is cached in this process, counted from the request.
 * - The client reads its own writes: after a write, reads of the key go to the primary until no
 *   older reply is possible.
 *
 * Memory is bounded by the number of hot keys that a node reports, and by a value size limit.
 */
import { type Reply, replyText, isList } from '../../base/resp/index.ts';
import { boottimeUs, type ClientRuntime } from '../../base/runtime/index.ts';
import type { Argument } from './call.ts';
import { freshMsIn } from '../reads/lease-protocol.ts';

const VALUE_BYTES_MAX = 64 * 1024;
/** How long replicas are skipped after one was too far behind. */
const BEHIND_US = 1_000_000;
const PUSH = 'hot-keys';

interface Kept {
  readonly value: Uint8Array;
  readonly untilUs: number;
  /** Until when `LEASE.GET` would call it fresh. */
  readonly freshUntilUs: number;
}

export class HotReads {
  /** Half of the allowed lag: one half is for the replica, and one for the cached reply. */
  readonly partMs: number;
  /** Reads that did not go to a primary. */
  count = 0;
  readonly #clock: ClientRuntime['clock'];
  readonly #byNode = new Map<string, ReadonlySet<string>>();
  readonly #kept = new Map<string, Kept>();
  /** Until when a reply may predate this client's write of the key. */
  readonly #writtenUs = new Map<string, number>();
  #behindUs = -Infinity;

  constructor(clock: ClientRuntime['clock'], lagMs: number) {
    this.#clock = clock;
    this.partMs = lagMs / 2;
  }

  /** Handles a push. Each report lists all of the node's hot keys. */
  onPush(node: string, push: Reply): void {
    const [kind = null, keys] = isList(push) ? push : [];
    if (kind === null || replyText(kind) !== PUSH || !isList(keys)) return;
    const texts = keys.flatMap((key) => (key instanceof Uint8Array ? textOf(key) : []));
    // This client may have written the key just before it became hot.
    for (const text of texts) if (!this.#has(text)) this.#noteWrite(text);
    this.#byNode.set(node, new Set(texts));
    this.#tidy();
  }

  forget(node: string): void {
    if (this.#byNode.delete(node)) this.#tidy();
  }

  isHot(key: Argument): boolean {
    return this.#byNode.size > 0 && this.#has(textOf(key));
  }

  /** Returns the cached reply for the command, if it is recent enough. */
  answer([name, key]: readonly Argument[]): Reply | undefined {
    const kept = this.#kept.get(textOf(key));
    const nowUs = boottimeUs(this.#clock);
    if (kept === undefined || kept.untilUs <= nowUs) return undefined;
    if (name !== 'GET' && kept.freshUntilUs <= nowUs) return undefined;
    this.count++;
    const value = Buffer.from(kept.value);
    return name === 'GET' ? value : ['hit', value, -1, null];
  }

  /**
   * @param args of a `GET` or a `LEASE.GET`
   * @param askedUs when the request was sent, by `boottimeUs`
   */
  learn([name, key, , window]: readonly Argument[], reply: Reply, askedUs: number): void {
    const text = textOf(key);
    const found = name === 'GET' ? { value: reply, freshMs: 0 } : freshIn(reply, Number(window));
    if (found === undefined || !(found.value instanceof Uint8Array)) return;
    const { value, freshMs } = found;
    if (value.length > VALUE_BYTES_MAX || this.#isWritten(text) || !this.#has(text)) return;
    const untilUs = askedUs + this.partMs * 1000;
    this.#kept.set(text, {
      value: Buffer.from(value),
      untilUs,
      freshUntilUs: askedUs + freshMs * 1000,
    });
  }

  /** To be called when a write of the key is sent, and when it is answered. */
  wrote(key: Argument): void {
    if (this.isHot(key)) this.#noteWrite(textOf(key));
  }

  #noteWrite(text: string): void {
    this.#kept.delete(text);
    this.#writtenUs.set(text, this.#clock.monotonicUs() + 2 * this.partMs * 1000);
  }

  /** Whether a replica may be asked for the key. */
  maySpread(key: Argument): boolean {
    return this.#clock.monotonicUs() >= this.#behindUs && !this.#isWritten(textOf(key));
  }

  /** A replica has refused, or has not answered. */
  isBehind(): void {
    this.#behindUs = this.#clock.monotonicUs() + BEHIND_US;
  }

  #isWritten(text: string): boolean {
    const untilUs = this.#writtenUs.get(text);
    return untilUs !== undefined && this.#clock.monotonicUs() < untilUs;
  }

  #has(text: string): boolean {
    for (const keys of this.#byNode.values()) if (keys.has(text)) return true;
    return false;
  }

  #tidy(): void {
    for (const known of [this.#kept, this.#writtenUs]) {
      for (const text of known.keys()) if (!this.#has(text)) known.delete(text);
    }
  }
}

/** The value of a `hit`, and how long it stays fresh: its TTL minus the grace period. */
function freshIn(reply: Reply, graceMs: number) {
  const [state = null, value, leftMs] = isList(reply) ? reply : [];
  if (state === null || replyText(state) !== 'hit') return undefined;
  if (!(value instanceof Uint8Array)) return undefined;
  return { value, freshMs: freshMsIn(value, leftMs, graceMs) };
}

const ASCII = /^[\0-\u007F]*$/;

/** A unique string for a key, with one character per byte. */
function textOf(key: Argument): string {
  if (typeof key === 'string' && ASCII.test(key)) return key;
  return Buffer.from(key).toString('latin1');
}
