/**
 * Clients that block with the same request, such as idle workers in `BRPOP queue 2`. Only a few of
 * them are sent to the node. The others wait here, so their polls cost the node nothing.
 *
 * - Each request that is sent is one client's own, so an element is never popped without a client to receive it.
 * - A waiting client times out here only on evidence: during its wait, the same request has timed out
 *   at the node. Without that it stays, and is sent in its turn. That the node holds a request is no evidence:
 *   it may wait for a lock.
 * - Each element that arrives doubles the clients that are sent next, oldest first.
 * - A timeout counts from the request's arrival, however often or late it is sent.
 */
import { latin1, type Session } from '../node/index.ts';
import { writeNullArray } from '../base/resp/index.ts';
import { OutputBuffer, type Timer } from '../base/runtime/index.ts';
import { withTimeLeft, type Timeout } from './blocking-timeout.ts';
import type { LongRequest, OwnLinks } from './own-links.ts';
import type { ProxyRuntime } from './request-errors.ts';
import { clientsOf, give, giveUp, type ReplyReceiver } from './request.ts';

/** How many clients of a queue are at the node: while it is idle, and at most. */
const WINDOW_MIN = 8;
const WINDOW_MAX = 128;
/** Timeouts are rounded up to this, so that one wake-up serves many. Redis uses 100 ms. */
const RESOLUTION_US = 50_000;

const NULLS = [2, 3].map((version) => {
  const out = new OutputBuffer(16);
  writeNullArray(out, version === 2 ? 2 : 3);
  return out.view();
});
const NULL_TEXTS = new Set(NULLS.map((bytes) => latin1(bytes, 0, bytes.length)));

interface Waiter {
  readonly long: LongRequest;
  readonly timeout: Timeout;
  readonly queue: Queue;
  readonly sinceUs: number;
  readonly untilUs: number;
}

class Queue {
  readonly key: string;
  readonly sent = new Set<Waiter>();
  /** Oldest first. They have the same timeout, so this is also the order in which they expire. */
  readonly waiting = new Set<Waiter>();
  window = WINDOW_MIN;
  /** When the node was last known to have nothing for this request. */
  emptyAtUs = -Infinity;
  timer: Timer | undefined;
  lastAdded: Waiter | undefined;

  constructor(key: string) {
    this.key = key;
  }

  get oldest(): Waiter | undefined {
    return this.waiting.values().next().value;
  }

  get newest(): Waiter | undefined {
    const { lastAdded, waiting } = this;
    return lastAdded !== undefined && waiting.has(lastAdded) ? lastAdded : [...waiting].at(-1);
  }
}

export class WaitQueues {
  readonly #runtime: ProxyRuntime;
  readonly #links: OwnLinks;
  readonly #queues = new Map<string, Queue>();
  readonly #bySession = new Map<Session, Waiter>();

  constructor(runtime: ProxyRuntime, links: OwnLinks) {
    this.#runtime = runtime;
    this.#links = links;
  }

  /** The clients that wait here, and not at a node. */
  get count(): number {
    let count = 0;
    for (const { waiting } of this.#queues.values()) count += waiting.size;
    return count;
  }

  add(long: LongRequest, timeout: Timeout): void {
    const { session, request } = long;
    const { domain, version, user } = session;
    const key = `${domain.id} ${version} ${user?.record.name ?? ''} ${latin1(request, 0, request.length)}`;
    let queue = this.#queues.get(key);
    if (queue === undefined) this.#queues.set(key, (queue = new Queue(key)));
    const sinceUs = this.#nowUs();
    const waiter = { long, timeout, queue, sinceUs, untilUs: sinceUs + timeout.ms * 1000 };
    this.#bySession.set(session, waiter);
    if (queue.sent.size < queue.window || session.hasEnded || session.isClosing) {
      this.#send(waiter);
      return;
    }
    queue.waiting.add(waiter);
    queue.lastAdded = waiter;
    session.proxy.whenEnded = () => this.#onHalfClosed(waiter);
    this.#schedule(queue);
  }

  /** To be called when a client disconnects, before its connection to the node is closed. */
  forget(session: Session): void {
    const waiter = this.#bySession.get(session);
    if (waiter === undefined) return;
    this.#remove(waiter);
    this.#refill(waiter.queue, 'oldest');
  }

  close(): void {
    for (const { timer } of this.#queues.values()) timer?.cancel();
    this.#queues.clear();
    this.#bySession.clear();
  }

  #send(waiter: Waiter): void {
    const { long, timeout, queue, untilUs } = waiter;
    const client = long.receiver;
    queue.waiting.delete(waiter);
    queue.sent.add(waiter);
    long.session.proxy.whenEnded = undefined;
    let isInParts = false;
    const receiver: ReplyReceiver = {
      clients: clientsOf(client),
      giveReply: (number, bytes, start, end, isWhole) => {
        const isShort = !isInParts && end - start <= NULLS[0].length;
        if (isWhole) this.#onAnswered(waiter, isShort ? latin1(bytes, start, end) : '');
        isInParts = true;
        client.giveReply(number, bytes, start, end, isWhole);
      },
      loseReply: (number) => {
        this.#onLost(waiter);
        client.loseReply(number);
      },
    };
    const requestNow = (): Uint8Array =>
      withTimeLeft(long.request, timeout, (untilUs - this.#nowUs()) / 1000);
    this.#links.askOnce({ ...long, receiver, requestNow });
  }

  /** @param reply empty if it is long */
  #onAnswered(waiter: Waiter, reply: string): void {
    const { queue } = waiter;
    if (this.#bySession.get(waiter.long.session) !== waiter) return;
    this.#remove(waiter);
    if (NULL_TEXTS.has(reply)) {
      queue.emptyAtUs = this.#nowUs();
      queue.window = WINDOW_MIN;
      // The oldest client would time out at once, and so would each successor.
      this.#refill(queue, 'newest');
    } else {
      queue.window = Math.min(WINDOW_MAX, queue.window + 1);
      this.#refill(queue, 'oldest');
    }
  }

  /** The clients that wait here would meet the same fate, a few at a time. */
  #onLost(waiter: Waiter): void {
    const { queue, long } = waiter;
    if (this.#bySession.get(long.session) !== waiter) return;
    const others = [...queue.waiting];
    for (const each of [waiter, ...others]) this.#remove(each);
    this.#refill(queue, 'oldest');
    for (const other of others) giveUp(other.long);
  }

  /** Disconnects the clients that wait here. */
  cancel(): void {
    for (const waiter of [...this.#bySession.values()]) {
      if (!waiter.queue.waiting.has(waiter)) continue;
      this.#remove(waiter);
      giveUp(waiter.long);
    }
  }

  /** Sends waiting clients while the window has room, and drops a queue that has none left. */
  #refill(queue: Queue, first: 'oldest' | 'newest'): void {
    while (queue.sent.size < queue.window) {
      const next = queue[first];
      if (next === undefined || (first === 'newest' && next.untilUs <= queue.emptyAtUs)) break;
      this.#send(next);
    }
    if (queue.sent.size + queue.waiting.size > 0 || this.#queues.get(queue.key) !== queue) return;
    queue.timer?.cancel();
    this.#queues.delete(queue.key);
  }

  /** It gets an element that is there at once, but none that arrives later. */
  #onHalfClosed(waiter: Waiter): void {
    const { sent, emptyAtUs } = waiter.queue;
    let wouldWait = emptyAtUs >= waiter.sinceUs;
    for (const { long } of sent) wouldWait ||= this.#links.isBlocked(long.session);
    if (wouldWait) waiter.long.session.leave();
    else this.#send(waiter);
  }

  #schedule(queue: Queue): void {
    if (queue.timer !== undefined) return;
    const untilUs = queue.oldest?.untilUs ?? Infinity;
    if (untilUs === Infinity) return;
    const nowUs = this.#nowUs();
    const atUs = Math.ceil(Math.max(untilUs, nowUs + 1) / RESOLUTION_US) * RESOLUTION_US;
    queue.timer = this.#runtime.timers.after(Math.ceil((atUs - nowUs) / 1000), () => {
      queue.timer = undefined;
      this.#expire(queue);
    });
  }

  #expire(queue: Queue): void {
    const nowUs = this.#nowUs();
    const due: Waiter[] = [];
    for (const waiter of queue.waiting) {
      if (waiter.untilUs > nowUs || waiter.sinceUs > queue.emptyAtUs) break;
      due.push(waiter);
    }
    for (const waiter of due) this.#remove(waiter);
    this.#refill(queue, 'newest');
    this.#schedule(queue);
    // Last, because a reply starts the client's next request.
    for (const { long } of due) give(long, NULLS[long.session.version - 2]);
  }

  #remove(waiter: Waiter): void {
    const { queue, long } = waiter;
    if (queue.waiting.delete(waiter)) long.session.proxy.whenEnded = undefined;
    else queue.sent.delete(waiter);
    this.#bySession.delete(long.session);
  }

  #nowUs(): number {
    return this.#runtime.clock.monotonicUs();
  }
}
