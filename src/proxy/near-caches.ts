/** Manages the near caches. Only busy databases have one, with its connections. */
import type { Domain } from '../engine/index.ts';
import { slotIn, type NodeParts, type Session } from '../node/index.ts';
import { encodeRequest } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import type { KeySpace } from './key-space.ts';
import { listIn, TRACKING, type KeySpaces } from './key-spaces.ts';
import { BLOCKED_MS, NearCache } from './near-cache.ts';
import { READS, type ReplyReceiver } from './request.ts';

/** Requests per tick that open a cache, and the quiet ticks after which it is closed. */
const BUSY_REQUESTS = 250;
const QUIET_TICKS_MAX = 240;
/** Ticks between pings to the nodes. */
const TOUCH_TICKS = 4;

interface Near {
  readonly cache: NearCache;
  readonly space: KeySpace;
  quietTicks: number;
}

export class NearCaches {
  readonly #node: NodeParts;
  readonly #spaces: KeySpaces;
  readonly #nears = new Map<Domain, Near>();
  readonly #requests = new Map<Domain, number>();
  #checks = 0;
  /** Hits of closed caches, so that the total never decreases. */
  #closedHits = 0;

  constructor(node: NodeParts, spaces: KeySpaces) {
    this.#node = node;
    this.#spaces = spaces;
  }

  /** Undefined for most databases. */
  of({ domain }: Session): NearCache | undefined {
    return this.#nears.size === 0 ? undefined : this.#nears.get(domain)?.cache;
  }

  get isUsed(): boolean {
    return this.#nears.size > 0;
  }

  /** For a write that may name another database, as `COPY` and a transaction can. */
  wroteInAnyDatabase(slot: number, nowMs: number, session: Session): void {
    for (const cache of this.#cachesOf(session)) if (cache.concerns(slot)) cache.wrote(slot, nowMs);
  }

  /** `FLUSHDB` and `FLUSHALL`. */
  wroteAll(nowMs: number, session: Session): void {
    for (const cache of this.#cachesOf(session)) cache.wroteAll(nowMs);
  }

  /** A write that was held up for long may have been overtaken by a fill. */
  answersWriter(session: Session): void {
    if (this.isUsed && this.#node.nowMs - session.proxy.wroteAtMs >= BLOCKED_MS)
      for (const cache of this.#cachesOf(session)) cache.forgetAll();
  }

  #cachesOf({ namespace }: Session): NearCache[] {
    const { databases } = this.#node;
    return [...this.#nears].flatMap(([domain, { cache }]) =>
      databases.namespaceOf(domain) === namespace ? [cache] : [],
    );
  }

  get hits(): number {
    return [...this.#nears.values()].reduce(
      (sum, { cache }) => sum + cache.hits + cache.joined,
      this.#closedHits,
    );
  }

  /** Ends coalescing, because this turn's requests have been sent. */
  endTurn(): void {
    for (const { cache } of this.#nears.values()) cache.endTurn();
  }

  /** To be called four times a second. */
  tick(nowUs: number): void {
    this.#checks++;
    const present = new Set<Domain>();
    for (const [domain, requests] of this.#spaces.requests()) {
      present.add(domain);
      const isBusy = requests - (this.#requests.get(domain) ?? requests) >= BUSY_REQUESTS;
      this.#requests.set(domain, requests);
      const near = this.#nears.get(domain) ?? (isBusy ? this.#open(domain) : undefined);
      if (near === undefined) continue;
      near.quietTicks = isBusy ? 0 : near.quietTicks + 1;
      near.cache.tick();
      near.space.tick(nowUs);
      if (this.#checks % TOUCH_TICKS === 0) near.space.touch(nowUs);
    }
    for (const domain of this.#requests.keys())
      if (!present.has(domain)) this.#requests.delete(domain);
    for (const [domain, { cache, space, quietTicks }] of this.#nears) {
      if (present.has(domain) && quietTicks < QUIET_TICKS_MAX) continue;
      this.#nears.delete(domain);
      this.#closedHits += cache.hits + cache.joined;
      space.close();
    }
  }

  mapChanged(): void {
    const living = new Set(this.#spaces.primaries.map(({ bootId }) => bootId));
    for (const { cache, space } of this.#nears.values()) {
      cache.keepNodes(living);
      cache.forgetAll();
      space.mapChanged();
    }
  }

  close(): void {
    for (const { space } of this.#nears.values()) space.close();
    this.#nears.clear();
  }

  #open(domain: Domain): Near {
    const cache = new NearCache(
      (key, slot, receiver) => this.#ask(space, key, slot, receiver),
      (key) => slotIn(domain, key, 0, key.length),
    );
    const space = this.#spaces.openOwn(domain, {
      orders: [TRACKING, ['HOTKEYS', 'FOLLOW']],
      onDeaf: () => cache.forgetAll(),
      onPush: (node, push) => {
        const names = listIn(push);
        if (names === undefined) cache.forgetAll();
        else if (HOT_KEYS.test(Buffer.from(push).toString('latin1', 0, HEAD_BYTES))) {
          const keys = names.map((name) => Buffer.from(name).toString('latin1'));
          cache.takeHotKeys(node, keys);
        } else for (const key of names) cache.changed(key);
      },
    });
    const near = { cache, space, quietTicks: 0 };
    this.#nears.set(domain, near);
    space.touch(this.#node.runtime.clock.monotonicUs());
    return near;
  }

  /** Requests a value and then its TTL. */
  #ask(space: KeySpace, key: Uint8Array, slot: number, receiver: ReplyReceiver): void {
    const shard = this.#node.cluster?.routing.shardBySlot[slot] ?? 0;
    const sinceUs = this.#node.runtime.clock.monotonicUs();
    for (const [number, name] of ['GET', 'PTTL'].entries()) {
      const out = new OutputBuffer(key.length + 64);
      encodeRequest(out, [name, key]);
      const bytes = out.bytes.slice(0, out.length);
      space.submit({ receiver, number, shard, effect: READS, replies: 1, sinceUs, bytes });
    }
  }
}

const HEAD_BYTES = 32;
const HOT_KEYS = /^>2\r\n\$8\r\nhot-keys/;
