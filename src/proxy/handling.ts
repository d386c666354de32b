/**
 * How a proxy handles each command. It is derived from the command table, so new commands usually
 * need no change here.
 */
import type { Command } from '../node/index.ts';

export type Handling =
  /** Answered locally: the proxy has the client's connection state and channels. */
  | 'here'
  /** It has one key. */
  | 'key'
  /** One node has all keys, which must share a slot. */
  | 'slot'
  /** The keys may be in any shards, and the replies are merged. */
  | 'shards'
  /** Like `slot`, for keys that follow a key count. */
  | 'script'
  /** Sent to all primaries, and the replies are merged. */
  | 'everywhere'
  /** Answered locally, once the feed that it needs is connected. */
  | 'listen'
  /** It is about clients, or counts them: proxies that share a port answer together. */
  | 'clients'
  | 'publish'
  | 'config'
  /** Manages the scripts that nodes and proxies know. */
  | 'scripts'
  /** Answered locally, once the libraries have arrived with the map. */
  | 'functions'
  | 'slowlog'
  | 'scan'
  | 'randomkey'
  | 'info'
  /** About channels, whose subscribers may be anywhere. */
  | 'channels'
  | 'watch'
  /** May block at the node, so it needs a dedicated connection. */
  | 'own'
  /** May block at all nodes. */
  | 'wait'
  | 'exec'
  /** Ends the client's watches, and is then answered locally. */
  | 'unwatch'
  /** A cluster command, which is refused because the proxy appears standalone. */
  | 'no-cluster';

/** Commands whose handling does not follow from their flags and group. */
const SPECIAL: Readonly<Record<string, Handling>> = {
  exec: 'exec',
  discard: 'unwatch',
  unwatch: 'unwatch',
  reset: 'unwatch',
  watch: 'watch',
  'lease.get': 'own',
  wait: 'wait',
  'client|tracking': 'listen',
  subscribe: 'listen',
  psubscribe: 'listen',
  scan: 'scan',
  randomkey: 'randomkey',
  info: 'info',
  'pubsub|channels': 'channels',
  'pubsub|numsub': 'channels',
  'pubsub|numpat': 'channels',
  'pubsub|shardchannels': 'channels',
  'pubsub|shardnumsub': 'channels',
  ping: 'here',
  // Internal commands between nodes, which include proxies.
  carry: 'here',
  'carry.again': 'here',
  deliver: 'here',
  clusterscan: 'no-cluster',
  lolwut: 'here',
  swapdb: 'here',
  'config|get': 'config',
  'config|set': 'config',
  'config|resetstat': 'config',
  'slowlog|get': 'slowlog',
  'client|list': 'clients',
  'client|kill': 'clients',
  'client|pause': 'clients',
  'client|unpause': 'clients',
  monitor: 'listen',
};

/** Commands whose replies from several nodes cannot be merged. */
const isOfOneNode = ({ spec: { tips = [], isAtOnce } }: Command): boolean =>
  isAtOnce === true || tips.includes('response_policy:special');

export function handlingOf(command: Command): Handling {
  const { fullName, spec, isOfChannels } = command;
  const special = SPECIAL[fullName];
  if (special !== undefined) return special;
  if (spec.flags.includes('blocking')) return 'own';
  if (fullName.startsWith('function|')) return 'functions';
  if (spec.group === 'cluster') return 'no-cluster';
  if (command.writesOrPublishes && !command.isWrite) return 'publish';
  if (isOfChannels) return 'here';
  if (command.isScript) return 'script';
  const policies = spec.tips ?? [];
  if (command.hasKeys) {
    if (canBeSplit(command)) return 'shards';
    return command.hasOneKey ? 'key' : 'slot';
  }
  const isOfAll = policies.some((tip) => /^request_policy:all_(?:shards|nodes)$/.test(tip));
  if (!isOfAll || isOfOneNode(command)) return 'here';
  return spec.group === 'scripting' ? 'scripts' : 'everywhere';
}

/**
 * Whether the command can be split by shard: its arguments are only keys, or keys and values, and
 * no part depends on another.
 */
function canBeSplit({ spec: { keys = [], tips = [] } }: Command): boolean {
  const isOnKeysAlone = keys.length === 1 && keys[0].first === 1 && keys[0].last === -1;
  const isOneStep = tips.includes('response_policy:agg_min');
  return isOnKeysAlone && tips.includes('request_policy:multi_shard') && !isOneStep;
}
