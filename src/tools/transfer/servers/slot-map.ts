/**
 * Reads the true owners of a cachectl cluster's slots. After a node has given away its last shard, each
 * reply to `CLUSTER SLOTS` still names it for one slot, and each for another: see
 * `node/client-compat/departed-nodes.ts`. A scan of that node would miss the slot's keys.
 */
import { isList, type Reply } from '../../../base/resp/index.ts';
import { itemsOf } from './link.ts';

const isSingle = (range: Reply): boolean => itemsOf(range)[0] === itemsOf(range)[1];

/** The slot and the address of the primary. */
function nameOf(range: Reply): string {
  const [slot, , primary] = itemsOf(range);
  return [slot, ...itemsOf(primary).slice(0, 2)].map(String).join(' ');
}

/**
 * Returns a reply in which a range of one slot is kept only if two replies have it.
 *
 * @param ask sends `CLUSTER SLOTS`, always to the same node
 */
export async function confirmedSlots(ask: () => Promise<Reply>): Promise<Reply> {
  const first = await ask();
  if (!isList(first) || !first.some(isSingle)) return first;
  const second = await ask();
  if (!isList(second)) return second;
  const singles = new Set(first.filter(isSingle).map(nameOf));
  const confirmed = second.filter((range) => !isSingle(range) || singles.has(nameOf(range)));
  return [...first.filter((range) => !isSingle(range)), ...confirmed];
}
