/**
 * Events ordered by time in whole µs, and then by the order in which they were scheduled.
 *
 * Events with no delay, about half of all, go in a FIFO. The others go in a 4-ary heap. At equal
 * times the heap goes first, since its events were scheduled earlier.
 */
import { invariant } from '../../base/runtime/index.ts';

/** The process that decides when, and whether, the callback of a due event runs. */
export interface EventOwner {
  readonly life: number;
  enter(life: number, what: string, run: () => void): void;
}

export interface SimEvent {
  readonly timeUs: number;
  readonly sequence: number;
  /** `undefined` once cancelled; the event is removed lazily. */
  run: (() => void) | undefined;
  readonly owner: EventOwner | undefined;
  /** The owner's incarnation when the event was scheduled. */
  readonly life: number;
  readonly what: string;
}

const CHILDREN = 4;

/** The queue of scheduled events. Only running them advances virtual time. */
export class EventQueue {
  /** The time of the current or most recent event. */
  nowUs = 0;
  #sequence = 0;
  readonly #heap: SimEvent[] = [];
  /** The times of the heap's events in a flat array, to avoid a cache miss per comparison. */
  #times = new Float64Array(1024);
  /** Due at `nowUs`; those before `#dueAt` have run. */
  readonly #due: SimEvent[] = [];
  #dueAt = 0;
  #dueEnd = 0;

  /** Schedules `run` after the events already queued for the same time. */
  schedule(delayUs: number, run: () => void, owner?: EventOwner, what = ''): SimEvent {
    invariant(
      Number.isSafeInteger(delayUs) && delayUs >= 0,
      'the delay is not a non-negative integer',
    );
    const timeUs = this.nowUs + delayUs;
    const sequence = (this.#sequence += 1);
    const event: SimEvent = { timeUs, sequence, run, owner, life: owner?.life ?? 0, what };
    if (delayUs === 0) this.#due[this.#dueEnd++] = event;
    else this.#insert(event);
    return event;
  }

  /** The time of the next event, or `undefined` if the queue is empty. */
  get nextTimeUs(): number | undefined {
    if (this.#hasDue()) return this.nowUs;
    return this.#hasLater() ? this.#heap[0].timeUs : undefined;
  }

  /** Runs the next event. Returns false if there is none. */
  runNext(): boolean {
    const isDue = this.#hasDue();
    const isFromHeap = this.#hasLater() && (!isDue || this.#times[0] === this.nowUs);
    if (!isDue && !isFromHeap) return false;
    const event = isFromHeap ? this.#take() : this.#due[this.#dueAt++];
    const { run, owner } = event;
    this.nowUs = event.timeUs;
    event.run = undefined;
    if (owner === undefined) run?.();
    else if (run !== undefined) owner.enter(event.life, event.what, run);
    return true;
  }

  /** Runs all events up to and including `untilUs`, and leaves the clock there. */
  runUntil(untilUs: number): void {
    for (;;) {
      const next = this.nextTimeUs;
      if (next === undefined || next > untilUs) break;
      this.runNext();
    }
    this.nowUs = Math.max(this.nowUs, untilUs);
  }

  /** Drops leading cancelled events, as does `#hasLater`. */
  #hasDue(): boolean {
    for (; this.#dueAt < this.#dueEnd; this.#dueAt += 1) {
      if (this.#due[this.#dueAt].run !== undefined) return true;
    }
    this.#dueAt = 0;
    this.#dueEnd = 0;
    return false;
  }

  #hasLater(): boolean {
    while (this.#heap.length > 0) {
      if (this.#heap[0].run !== undefined) return true;
      this.#take();
    }
    return false;
  }

  /** The new event has the highest sequence number, so comparing times is enough. */
  #insert(event: SimEvent): void {
    const heap = this.#heap;
    if (heap.length === this.#times.length) {
      const grown = new Float64Array(2 * heap.length);
      grown.set(this.#times);
      this.#times = grown;
    }
    const times = this.#times;
    let at = heap.push(event) - 1;
    while (at > 0) {
      const parent = ((at - 1) / CHILDREN) | 0;
      if (times[parent] <= event.timeUs) break;
      heap[at] = heap[parent];
      times[at] = times[parent];
      at = parent;
    }
    heap[at] = event;
    times[at] = event.timeUs;
  }

  #take(): SimEvent {
    const heap = this.#heap;
    const times = this.#times;
    const first = heap[0];
    const last = heap.length - 1;
    let at = 0;
    for (;;) {
      let next = last;
      const end = Math.min((at + 1) * CHILDREN + 1, last);
      for (let child = at * CHILDREN + 1; child < end; child += 1) {
        if (this.#isBefore(child, next)) next = child;
      }
      heap[at] = heap[next];
      times[at] = times[next];
      if (next === last) break;
      at = next;
    }
    heap.pop();
    return first;
  }

  #isBefore(one: number, other: number): boolean {
    const earlierUs = this.#times[other] - this.#times[one];
    return earlierUs === 0 ? this.#heap[one].sequence < this.#heap[other].sequence : earlierUs > 0;
  }
}
