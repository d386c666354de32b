/** Pub/Sub commands; see `notifications/pub-sub.ts`. */
import { writeArrayHeader, writeBulk, writeInteger } from '../../base/resp/index.ts';
import { announceStall } from '../exec/stalls.ts';
import type { Call } from '../exec/call.ts';
import { matcherOf } from './options/pattern.ts';
import type { Session } from '../connection/session.ts';
import type { ChannelKind } from '../connection/subscriptions.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { replyInSteps } from '../exec/reading.ts';
import type { Rest } from '../exec/work.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'pubsub';

/** Limited because every published message is matched against all patterns. */
const PATTERN_BYTES_MAX = 1024;

/** Whether the name is within its size limit. Replies with an error if not. */
function isShort(call: Call, node: NodeParts, index: number, kind: ChannelKind): boolean {
  const bytesMax = kind === 'pattern' ? PATTERN_BYTES_MAX : node.requestSettings.keyBytesMax;
  if (call.length(index) <= bytesMax) return true;
  const what = kind === 'pattern' ? 'pattern' : 'channel name';
  call.fail(`ERR ${what} of ${call.length(index)} bytes exceeds the limit of ${bytesMax} bytes`);
  return false;
}

function change(call: Call, node: NodeParts, kind: ChannelKind, isBegun: boolean): Rest {
  for (let at = 1; isBegun && at < call.count; at++) if (!isShort(call, node, at, kind)) return;
  const read = node.pubSub.change(call, kind, isBegun);
  return read && replyInSteps(call, node, read);
}

function publish(call: Call, node: NodeParts, kind: ChannelKind): void {
  if (!isShort(call, node, 1, kind)) return;
  const { session } = call;
  writeInteger(call.out, node.pubSub.publish(session, kind, call.bytesOf(1), call.bytesOf(2)));
}

/** Subscriptions then wait for the end of a transaction or script, so that it sees one moment. */
function countedAudienceOf(session: Session, { atomic, pubSub }: NodeParts) {
  atomic.messages.areCounted ||= atomic.hasParts;
  return pubSub.audienceOf(session);
}

function channels(call: Call, node: NodeParts, kind: ChannelKind): void {
  if (call.count > 3) {
    call.failSubcommand();
    return;
  }
  const matches = call.count === 3 ? matcherOf(call.copy(2), { isOfChannels: true }) : () => true;
  const audience = countedAudienceOf(call.session, node);
  announceStall(node, audience?.entries[kind].size ?? 0);
  const names = (audience?.names(kind) ?? [])
    .map((name) => Buffer.from(name, 'latin1'))
    .filter((name) => matches(name) && call.session.user?.access?.hears(name) !== false);
  writeArrayHeader(call.out, names.length);
  for (const name of names) writeBulk(call.out, name);
}

function countSubscribers(call: Call, node: NodeParts, kind: ChannelKind): void {
  const audience = countedAudienceOf(call.session, node);
  announceStall(node, call.count);
  writeArrayHeader(call.out, (call.count - 2) * 2);
  for (let index = 2; index < call.count; index++) {
    writeBulk(call.out, call.bytes, call.starts[index], call.ends[index]);
    writeInteger(call.out, audience?.subscribers(kind, call.text(index)).size ?? 0);
  }
}

/** Excludes patterns that only proxies hold, to relay keyspace events. Proxies count their own. */
function patternsOf(session: Session, node: NodeParts): number {
  const audience = countedAudienceOf(session, node);
  if (audience === undefined) return 0;
  const isOfClient = (name: string): boolean =>
    [...audience.subscribers('pattern', name)].some(({ origin }) => !origin.isShared);
  announceStall(node, audience.entries.pattern.size);
  return [...audience.entries.pattern.keys()].filter(isOfClient).length;
}

/** Node to node: delivers a message from another node at once, so that no local one overtakes it. */
function deliver(call: Call, node: NodeParts): void {
  const { session } = call;
  if (session.origin.kind !== 'node') {
    call.fail('NOPERM only nodes of this cluster may run this command');
    return;
  }
  const kind = call.is(2, 'shard') ? 'shardChannel' : 'channel';
  const [tenant, channel, message] = [Number(call.text(1)), call.bytesOf(3), call.bytesOf(4)];
  writeInteger(call.out, node.pubSub.deliver(tenant, kind, channel, message));
}

const flags = ['pubsub', 'noscript', 'loading', 'stale'] as const;
const shardKeys = [{ first: 1, last: -1, step: 1, access: 'not_key' }];

const sub = subcommandsWith({
  flags: ['pubsub', 'loading', 'stale'],
  complexity: 'O(N) with N channels',
  group,
  proxy: 'channels',
});

const SUBCOMMANDS: readonly NodeCommand[] = [
  sub({
    name: 'channels',
    arity: -2,
    summary: 'Returns the channels that have subscribers at this node.',
    syntax: '[pattern]',
    since: '2.8.0',
    run: (call, node) => channels(call, node, 'channel'),
  }),
  sub({
    name: 'numsub',
    arity: -2,
    summary: 'Returns the number of subscribers of each channel at this node.',
    syntax: '[channel [channel ...]]',
    since: '2.8.0',
    run: (call, node) => countSubscribers(call, node, 'channel'),
  }),
  sub({
    name: 'numpat',
    arity: 2,
    summary: 'Returns the number of patterns that have subscribers at this node.',
    syntax: '',
    since: '2.8.0',
    complexity: 'O(N) with N patterns',
    run: ({ session, out }, node) => writeInteger(out, patternsOf(session, node)),
  }),
  sub({
    name: 'shardchannels',
    arity: -2,
    summary: 'Returns the shard channels that have subscribers at this node.',
    syntax: '[pattern]',
    since: '7.0.0',
    run: (call, node) => channels(call, node, 'shardChannel'),
  }),
  sub({
    name: 'shardnumsub',
    arity: -2,
    summary: 'Returns the number of subscribers of each shard channel at this node.',
    syntax: '[shardchannel [shardchannel ...]]',
    since: '7.0.0',
    run: (call, node) => countSubscribers(call, node, 'shardChannel'),
  }),
];

const common = {
  flags,
  group,
  complexity: 'O(N) with N channels',
  isForSubscribers: true,
} as const;

export const PUB_SUB_COMMANDS: readonly NodeCommand[] = [
  {
    ...common,
    name: 'subscribe',
    arity: -2,
    summary: 'Subscribes this connection to channels.',
    since: '2.0.0',
    syntax: 'channel [channel ...]',
    proxy: 'subscribe',
    channels: 'subscribes',
    run: (call, node) => change(call, node, 'channel', true),
  },
  {
    ...common,
    name: 'unsubscribe',
    arity: -1,
    summary: 'Unsubscribes from channels, or from all of them.',
    since: '2.0.0',
    syntax: '[channel [channel ...]]',
    proxy: 'local',
    run: (call, node) => change(call, node, 'channel', false),
  },
  {
    ...common,
    name: 'psubscribe',
    arity: -2,
    summary: 'Subscribes this connection to all channels that match patterns.',
    since: '2.0.0',
    syntax: 'pattern [pattern ...]',
    proxy: 'subscribe',
    channels: 'patterns',
    run: (call, node) => change(call, node, 'pattern', true),
  },
  {
    ...common,
    name: 'punsubscribe',
    arity: -1,
    summary: 'Unsubscribes from patterns, or from all of them.',
    since: '2.0.0',
    syntax: '[pattern [pattern ...]]',
    proxy: 'local',
    run: (call, node) => change(call, node, 'pattern', false),
  },
  {
    ...common,
    name: 'ssubscribe',
    arity: -2,
    keys: shardKeys,
    summary: 'Subscribes this connection to shard channels.',
    since: '7.0.0',
    syntax: 'shardchannel [shardchannel ...]',
    proxy: 'local',
    channels: 'subscribes',
    run: (call, node) => change(call, node, 'shardChannel', true),
  },
  {
    ...common,
    name: 'sunsubscribe',
    arity: -1,
    keys: shardKeys,
    summary: 'Unsubscribes from shard channels, or from all of them.',
    since: '7.0.0',
    syntax: '[shardchannel [shardchannel ...]]',
    proxy: 'local',
    run: (call, node) => change(call, node, 'shardChannel', false),
  },
  {
    name: 'publish',
    arity: 3,
    flags: ['pubsub', 'loading', 'stale', 'fast'],
    isStateless: true,
    group,
    summary:
      'Publishes a message to the subscribers at all nodes. Returns how many are at this node.',
    since: '2.0.0',
    complexity: 'O(N+M) with N subscribers and M patterns',
    syntax: 'channel message',
    proxy: 'publish',
    channels: 'publishes',
    run: (call, node) => publish(call, node, 'channel'),
  },
  {
    name: 'spublish',
    arity: 3,
    flags: ['pubsub', 'loading', 'stale', 'fast'],
    keys: [{ first: 1, last: 1, step: 1, access: 'not_key' }],
    isStateless: true,
    group,
    summary:
      'Publishes a message to a shard channel. Returns how many subscribers are at this node.',
    since: '7.0.0',
    complexity: 'O(N) with N subscribers',
    syntax: 'shardchannel message',
    proxy: 'publish',
    channels: 'publishes',
    run: (call, node) => publish(call, node, 'shardChannel'),
  },
  container(
    {
      name: 'pubsub',
      group,
      summary: 'Commands about channels and their subscribers.',
      since: '2.8.0',
    },
    SUBCOMMANDS,
  ),
  {
    name: 'deliver',
    arity: 5,
    flags: ['noscript', 'loading', 'stale', 'fast', 'skip_monitor'],
    categories: ['connection'],
    group: 'cluster',
    summary: 'For nodes: delivers a message published on another node.',
    complexity: 'O(N+M) with N subscribers and M patterns',
    syntax: 'tenant <ALL | SHARD> channel message',
    proxy: 'local',
    run: deliver,
  },
];
