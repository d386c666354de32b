/**
 * A FIFO queue that reuses its array. Allocating a new array in each event loop turn would produce
 * much of a busy process's garbage, and clients wait while that is collected.
 */

const CAPACITY_MIN = 16;

export class Queue<Item> {
  /** A ring. Its length is a power of two. */
  #items: Array<Item | undefined> = Array.from({ length: CAPACITY_MIN }, () => undefined);
  #first = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(item: Item): void {
    if (this.#length === this.#items.length) this.#grow();
    this.#items[(this.#first + this.#length) & (this.#items.length - 1)] = item;
    this.#length++;
  }

  /** Removes and returns the first item. */
  take(): Item | undefined {
    if (this.#length === 0) return undefined;
    const item = this.#items[this.#first];
    this.#items[this.#first] = undefined;
    this.#first = (this.#first + 1) & (this.#items.length - 1);
    this.#length--;
    return item;
  }

  /** Removes and returns all items. */
  takeAll(): Item[] {
    const items: Item[] = [];
    for (let item = this.take(); item !== undefined; item = this.take()) items.push(item);
    return items;
  }

  forEach(visit: (item: Item) => void): void {
    for (let index = 0; index < this.#length; index++) {
      const item = this.at(index);
      if (item !== undefined) visit(item);
    }
  }

  /** The item at `index`, counted from the front. */
  at(index: number): Item | undefined {
    return index < this.#length
      ? this.#items[(this.#first + index) & (this.#items.length - 1)]
      : undefined;
  }

  #grow(): void {
    const items = this.#items;
    const ordered = [...items.slice(this.#first), ...items.slice(0, this.#first)];
    this.#items = [...ordered, ...items.map(() => undefined)];
    this.#first = 0;
  }
}
