/** A node with a collection that takes several turns of the event loop, and two clients that ask at the same time. */
import { encodeRequest } from '../../../base/resp/index.ts';
import { OutputBuffer, type Connection } from '../../../base/runtime/index.ts';
import { NodeWorld, type WorldOptions } from '../../test-support.ts';

const TOGETHER = 1000;

export class LargeCollection extends NodeWorld {
  readonly otherReplies: string[] = [];
  #other: Connection | undefined;

  /** @param add the request that adds the element of that number */
  constructor(
    elements: number,
    add: (number: string) => readonly string[],
    options: WorldOptions = {},
  ) {
    super(options);
    this.connect(this.otherReplies, (connection) => (this.#other = connection));
    for (let from = 0; from < elements; from += TOGETHER) {
      const numbers = Array.from({ length: TOGETHER }, (_, at) => `${from + at}`);
      const [name, key] = add('');
      this.ask(name, key, ...numbers.flatMap((number) => add(number).slice(2)));
      this.run(1);
    }
    this.replies.length = 0;
  }

  askOther(...request: string[]): void {
    const output = new OutputBuffer();
    encodeRequest(output, request);
    this.#other?.send(output);
  }
}
