/**
 * Finds the locals that are still needed after each site. Saving the others too would keep them
 * alive across every call, which made the interpreter's main loop 15% slower.
 */
import { OP, Reader } from '../wasm-reader.ts';
import type { Block, Node } from './function-tree.ts';

/** One bit for each local. */
type Locals = bigint;

/** By the number of the site. */
export function liveAfterSites(code: Uint8Array, body: readonly Node[]): Locals[] {
  const atSites: Locals[] = [];
  /** What is live at the target of each open block, outermost first. */
  const labels: Locals[] = [0n];

  const beforeAll = (nodes: readonly Node[], after: Locals): Locals =>
    nodes.reduceRight((live, node) => before(node, live), after);

  const within = (nodes: readonly Node[], atLabel: Locals, after: Locals): Locals => {
    labels.push(atLabel);
    const live = beforeAll(nodes, after);
    labels.pop();
    return live;
  };

  const beforeBlock = ({ code: kind, body: own, otherwise = [] }: Block, after: Locals): Locals => {
    // A back edge adds nothing to what is live at the loop's start, so two passes suffice.
    if (kind === OP.loop) return within(own, within(own, 0n, after), after);
    const live = within(own, after, after);
    return kind === OP.if ? live | within(otherwise, after, after) : live;
  };

  const before = (node: Node, after: Locals): Locals => {
    switch (node.kind) {
      case 'site':
        return (atSites[node.number] = after);
      case 'block':
        return beforeBlock(node, after);
      case 'branch':
        return node.depths.reduce(
          (live, depth) => live | labels[labels.length - 1 - depth],
          node.code === OP.branchIf ? after : 0n,
        );
      case 'plain':
        return beforePlain(new Reader(code, node.start), node.end, after);
    }
  };

  beforeAll(body, 0n);
  return atSites;
}

function beforePlain(reader: Reader, end: number, after: Locals): Locals {
  let [read, written] = [0n, 0n];
  while (reader.at < end) {
    const code = reader.byte();
    if (code === OP.return || code === OP.unreachable) return read;
    if (code === OP.getLocal) read |= (1n << BigInt(reader.number())) & ~written;
    else if (code === OP.setLocal || code === OP.teeLocal) written |= 1n << BigInt(reader.number());
    else reader.skipOperands(code);
  }
  return read | (after & ~written);
}
