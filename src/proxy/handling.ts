/**
 * What a proxy does with each command. All of it follows from the one table of commands, so that what a node
 * learns later works by itself.
 */
import type { Command } from '../node/index.ts';

export type Handling =
  /** The proxy answers itself: it has the client's connection, and channels. */
  | 'here'
  /** It has one key. */
  | 'key'
  /** One node has all keys, which must share a slot. */
  | 'slot'
  /** Keys may be anywhere: what comes from several shards is put together. */
  | 'shards'
  /** As `slot`, for keys that follow on their number. */
  | 'script'
  /** All primaries are asked, and what they say is put together. */
  | 'everywhere'
  /** The proxy answers itself, once it hears what the client wants to be told of. */
  | 'listen'
  /** It is about clients, or counts them: proxies that share a port answer together. */
  | 'clients'
  | 'publish'
  | 'config'
  /** Manages the scripts that nodes and proxies know. */
  | 'scripts'
  /** The proxy answers itself, once it has the libraries: they come with the map. */
  | 'functions'
  | 'slowlog'
  | 'scan'
  | 'randomkey'
  | 'info'
  /** About channels, whose subscribers may be anywhere. */
  | 'channels'
  | 'watch'
  /** The node may have the client wait. */
  | 'own'
  /** All nodes may. */
  | 'wait'
  | 'exec'
  /** Ends what is watched, and goes on here. */
  | 'unwatch'
  /** For cluster clients, to whom the proxy is none. */
  | 'no-cluster';

/** Those about which their flags and groups do not say enough. */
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
  // Between nodes, of which a proxy is one.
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

/** What several nodes say about themselves cannot be put together for these. */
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
 * Whether it does the same in parts: all that follows on its name are keys, or keys and values, and no part
 * depends on another.
 */
function canBeSplit({ spec: { keys = [], tips = [] } }: Command): boolean {
  const isOnKeysAlone = keys.length === 1 && keys[0].first === 1 && keys[0].last === -1;
  const isOneStep = tips.includes('response_policy:agg_min');
  return isOnKeysAlone && tips.includes('request_policy:multi_shard') && !isOneStep;
}
