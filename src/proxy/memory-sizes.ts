/**
 * Divides `maxmemory` among the nodes, in proportion to the memory that they have. They are asked
 * for it: right after a change, the shard map has the new size of some nodes and the old size of
 * others.
 */
import type { MapNode } from '../model/index.ts';
import { parseMemory } from '../node/index.ts';
import { REPLIES } from '../base/resp/index.ts';
import type { FanOutOptions } from './fan-outs.ts';
import { contentOf, elementsOf, isError } from './joined-reply.ts';
import { encoded } from './request.ts';

export class MemorySizes {
  #asked: readonly MapNode[] = [];
  readonly #bytes = new Map<MapNode['id'], number>();

  readonly question: NonNullable<FanOutOptions['first']> = {
    requestsFor: (_, nodes) => {
      this.#asked = nodes;
      return [encoded(['CONFIG', 'GET', 'maxmemory'])];
    },
    join: (out, replies) => {
      for (const [at, reply] of replies.entries()) {
        if (isError(reply)) continue;
        const text = Buffer.from(contentOf(elementsOf(reply)[1])).toString('latin1');
        this.#bytes.set(this.#asked[at].id, Number(text));
      }
      out.append(REPLIES.ok);
    },
  };

  /** A node's part of the total. The parts add up exactly. */
  shareOf(value: string, node: MapNode, nodes: readonly MapNode[]): string {
    const total = parseMemory(value);
    // Let the node report the invalid value.
    if (total === undefined) return value;
    const memoryOf = (some: readonly MapNode[]): number =>
      some.reduce((sum, { id, memoryBytes }) => sum + (this.#bytes.get(id) ?? memoryBytes), 0);
    const upTo = (count: number): number =>
      Math.round(total * (memoryOf(nodes.slice(0, count)) / memoryOf(nodes)));
    const index = nodes.indexOf(node);
    return String(upTo(index + 1) - upTo(index));
  }
}
