/**
 * Collects the changes of a transaction, script or long command, which enter each shard's stream as one
 * block. A frame never ends within a block, and a follower shows none of a frame until it has applied
 * all of it. So no client sees half a transaction, even after a failover.
 *
 * One instance is reused with its buffers: allocating them would take longer than a short script.
 */
import type { Domain } from '../../engine/index.ts';
import type { HeldShard } from './held-shard.ts';
import { ShardBlock, type BlockHost } from './shard-block.ts';

export class AtomicEffects {
  /** Whether it has evictions or expiries, which may be in any slot of a shard. */
  hasRemovals = false;
  readonly blocks: ShardBlock[] = [];
  #spare: ShardBlock | undefined;

  get hasDeferred(): boolean {
    return this.blocks.some(({ deferred }) => deferred !== undefined);
  }

  blockOf(host: BlockHost, held: HeldShard): ShardBlock {
    for (const block of this.blocks) if (block.held === held) return block;
    const block = this.#spare ?? new ShardBlock(host, held);
    this.#spare = undefined;
    block.held = held;
    this.blocks.push(block);
    return block;
  }

  /** The block that has a key of this domain in this shard, if any. */
  find(held: HeldShard, domain: Domain): ShardBlock | undefined {
    return this.blocks.find((block) => block.held === held && block.domains.includes(domain));
  }

  /** Moves the changes of a shard that was split to this part of it, which has all their keys. */
  followSplit(part: HeldShard): void {
    for (const block of this.blocks) {
      if (block.held.parts.length > 0 && block.held.hasSlot(part.slotFirst)) block.held = part;
    }
  }

  /** Must precede the end if it `hasDeferred`. The command's last step may have used up the slice. */
  *encodeDeferred(): Generator<undefined, void> {
    yield;
    for (const block of this.blocks) yield* block.encodeDeferred();
  }

  clear(): void {
    this.hasRemovals = false;
    while (this.blocks.length > 0) (this.#spare = this.blocks.pop())?.clear();
  }
}
