/** A node with a collection that takes several event loop turns to process, and two clients. */
import { NodeWorld, type NodeWorldOptions } from './node.ts';

const TOGETHER = 1000;

export class LargeCollection extends NodeWorld {
  readonly other = this.connect('node');

  /** @param add builds the request that adds the element with this number */
  constructor(
    elements: number,
    add: (number: string) => readonly string[],
    options: NodeWorldOptions = {},
  ) {
    super(options);
    for (let from = 0; from < elements; from += TOGETHER) {
      const numbers = Array.from({ length: TOGETHER }, (_, at) => `${from + at}`);
      const [name, key] = add('');
      this.request(name, key, ...numbers.flatMap((number) => add(number).slice(2)));
      this.run(1);
    }
    this.received.length = 0;
  }
}
