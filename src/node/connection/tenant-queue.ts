/**
 * One tenant's waiting work, in three FIFO queues that share its time equally. So a short request does not
 * wait behind every pipeline, and a flood of short requests starves neither those nor a lock holder. Pure.
 */
import { Queue } from '../../base/runtime/index.ts';

/** Clients that ran nothing in their last turn, clients with input left, and the node's own tasks. */
const KINDS = ['unserved', 'served', 'task'] as const;

export type Kind = (typeof KINDS)[number];

interface Line<Item> {
  readonly items: Queue<Item>;
  /** Its virtual time. */
  usedUs: number;
}

const emptyLine = <Item>(): Line<Item> => ({ items: new Queue<Item>(), usedUs: 0 });

export class TenantQueue<Item> {
  length = 0;
  /** For this much of the tenant's time, clients with input left go first. */
  headStartUs = 0;
  readonly #lines = {
    unserved: emptyLine<Item>(),
    served: emptyLine<Item>(),
    task: emptyLine<Item>(),
  };
  /** That of the item that is being served. */
  #current: Line<Item> | undefined;
  #nowUs = 0;

  add(item: Item, kind: Kind): void {
    const line = this.#lines[kind];
    line.usedUs = Math.max(line.usedUs, this.#nowUs);
    line.items.push(item);
    this.length++;
  }

  take(): Item | undefined {
    const { served } = this.#lines;
    this.#current = undefined;
    if (this.length === 0) return undefined;
    this.length--;
    if (this.headStartUs > 0 && served.items.length > 0) return served.items.take();
    for (const kind of KINDS) {
      const line = this.#lines[kind];
      if (line.items.length > 0 && line.usedUs < (this.#current?.usedUs ?? Infinity))
        this.#current = line;
    }
    this.#nowUs = this.#current?.usedUs ?? this.#nowUs;
    return this.#current?.items.take();
  }

  /** Charges the queue of the last item, once. */
  used(durationUs: number): void {
    this.headStartUs = Math.max(0, this.headStartUs - durationUs);
    // Time may stand still, as in the simulator.
    if (this.#current !== undefined) this.#current.usedUs += Math.max(1, durationUs);
    this.#current = undefined;
  }
}
