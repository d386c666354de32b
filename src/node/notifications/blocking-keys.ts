/** Counts the distinct keys that clients are blocked on, for `INFO`. */
import type { Domain } from '../../engine/index.ts';
import type { AwaitedKeys } from './awaited-keys.ts';

/** Comparing more keys of different lists would stall the node. */
const COMPARED_MAX = 32_768;
const LISTS_MAX = 8;

interface Blocked {
  readonly domain: Domain;
  /** Each begins with the domain's id and a colon. */
  readonly names: readonly string[];
  readonly awaited?: AwaitedKeys | undefined;
}

/**
 * Exact, except that with very many keys, one that is shared may be counted more than once.
 *
 * @param queues the number of distinct `names` of all blocked clients
 */
export function countBlockingKeys(clients: readonly Blocked[], queues: number): number {
  const queued = clients.reduce((sum, it) => sum + (it.awaited ? 0 : it.names.length), 0);
  const isMany = queued > COMPARED_MAX;
  let count = isMany ? Math.min(queued, queues) : 0;
  let compared = 0;
  for (const [{ id }, same] of Map.groupBy(clients, ({ domain }) => domain)) {
    const names = new Set<string>();
    const lists: AwaitedKeys[] = [];
    const all = same.flatMap(({ awaited }) => awaited ?? []);
    for (const list of all.toSorted((one, other) => other.size - one.size)) {
      if (lists.some((other) => other.size === list.size && other.isLike(list))) continue;
      if (lists.length > 0 && compared + list.length <= COMPARED_MAX) {
        compared += list.length;
        for (const name of list.names()) names.add(`${id}:${name}`);
        continue;
      }
      count += list.size;
      if (lists.length < LISTS_MAX) lists.push(list);
    }
    for (const client of isMany ? [] : same) {
      if (client.awaited === undefined) for (const name of client.names) names.add(name);
    }
    if (lists.length === 0) count += names.size;
    else for (const name of names) if (!isInAny(lists, name)) count++;
  }
  return count;
}

function isInAny(lists: readonly AwaitedKeys[], name: string): boolean {
  const key = Buffer.from(name.slice(name.indexOf(':') + 1), 'latin1');
  return lists.some((list) => list.has(key, 0, key.length));
}
