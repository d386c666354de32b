/**
 * Merges `INFO`: client and server fields are the proxy's, and keys, hits and memory are summed
 * over all nodes. Pure.
 */

/** Fields summed over the nodes. */
const SUMMED: ReadonlySet<string> = new Set([
  ...['used_memory', 'used_memory_dataset', 'used_memory_overhead', 'used_memory_startup'],
  ...['used_memory_rss', 'used_memory_peak'],
  ...['maxmemory', 'live_bytes', 'payload_bytes', 'index_bytes', 'policy_bytes'],
  ...['expired_keys', 'evicted_keys', 'keyspace_hits', 'keyspace_misses'],
  ...['number_of_cached_scripts', 'dataset_id'],
]);
/** Fields summed over this proxy and its siblings. */
const OF_CLIENTS: ReadonlySet<string> = new Set([
  'connected_clients',
  'blocked_clients',
  'tracking_clients',
]);
/** Human-readable forms of summed fields. */
const HUMAN = /^(used_memory(?:_rss|_peak)?|maxmemory)_human$/;
/** Ratios of two sums. */
const RATIOS: ReadonlyMap<string, readonly [part: string, whole: string]> = new Map([
  ['used_memory_peak_perc', ['used_memory', 'used_memory_peak']],
  ['used_memory_dataset_perc', ['used_memory_dataset', 'used_memory']],
  ['mem_fragmentation_ratio', ['used_memory_rss', 'used_memory']],
]);
const DATASET_ID = /^dataset_id:.*\r\n/m;
const KEYSPACE = '# Keyspace\r\n';
const DATABASE = /^(db\d+):keys=(\d+),expires=(\d+),avg_ttl=(\d+)$/gm;
const UNITS = ['B', 'K', 'M', 'G', 'T'];

/**
 * @param own the proxy's reply
 * @param nodes each node's reply to the same request
 * @param siblings the replies of the proxies that share its port
 */
export function joinInfo(
  own: string,
  nodes: readonly string[],
  siblings: readonly string[],
): string {
  const sums = new Map<string, number>();
  const add = (text: string, names: ReadonlySet<string>): void => {
    for (const [, name, value] of text.matchAll(/^(\w+):(\d+)\r?$/gm)) {
      if (names.has(name)) sums.set(name, (sums.get(name) ?? 0) + Number(value));
    }
  };
  for (const text of nodes) add(text, SUMMED);
  for (const text of [own, ...siblings]) add(text, OF_CLIENTS);
  // A partial sum would prove nothing about the other nodes.
  const hasAllIds = nodes.every((text) => DATASET_ID.test(text));
  const fields = hasAllIds ? own : own.replace(DATASET_ID, '');
  const received = fields.replaceAll(/^(\w+):(.*?)\r$/gm, (line, name: string) => {
    const [part, whole] = RATIOS.get(name)?.map((field) => sums.get(field)) ?? [];
    if (part !== undefined && whole !== undefined && whole > 0) {
      const isPercent = name.endsWith('_perc');
      return `${name}:${((part / whole) * (isPercent ? 100 : 1)).toFixed(2)}${isPercent ? '%' : ''}\r`;
    }
    const human = HUMAN.exec(name);
    const sum = sums.get(human === null ? name : human[1]);
    if (sum === undefined) return line;
    return `${name}:${human === null ? sum : humanSize(sum)}\r`;
  });
  return received.includes(KEYSPACE) ? received.trimEnd() + '\r\n' + databasesOf(nodes) : received;
}

/** A node that reports an `avg_ttl` of 0 has no estimate, so only the `estimated` keys count in the mean. */
function databasesOf(nodes: readonly string[]): string {
  const databases = new Map<string, Record<'keys' | 'expires' | 'estimated' | 'ttlSum', number>>();
  for (const text of nodes) {
    for (const [, name, keys, expires, ttl] of text.replaceAll('\r', '').matchAll(DATABASE)) {
      const sum = databases.get(name) ?? { keys: 0, expires: 0, estimated: 0, ttlSum: 0 };
      sum.keys += Number(keys);
      sum.expires += Number(expires);
      if (Number(ttl) > 0) sum.estimated += Number(expires);
      sum.ttlSum += Number(ttl) * Number(expires);
      databases.set(name, sum);
    }
  }
  const inOrder = [...databases].toSorted(
    ([one], [other]) => Number(one.slice(2)) - Number(other.slice(2)),
  );
  return inOrder
    .map(([name, { keys, expires, estimated, ttlSum }]) => {
      const ttl = estimated === 0 ? 0 : Math.round(ttlSum / estimated);
      return `${name}:keys=${keys},expires=${expires},avg_ttl=${ttl}\r\n`;
    })
    .join('');
}

function humanSize(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return power === 0 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(2)}${UNITS[power]}`;
}
