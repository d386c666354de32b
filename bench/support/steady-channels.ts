/** Counts the lost and duplicated shard channel messages that one client publishes and receives. */
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import type { ClientName, MessagesSeen } from './steady-plan.ts';

const host = '127.0.0.1';
const CHANNELS = 16;
const GAP_MS = 10;
/** A message counts as lost after this time, which allows for a busy machine. */
const LATE_MS = 3000;

type Publish = (channel: string, message: string) => Promise<unknown>;
type Open = (
  port: number,
  channels: readonly string[],
  hear: (message: string) => void,
) => Promise<Publish>;

const OPEN: Readonly<Partial<Record<ClientName, Open>>> = {
  ioredis: async (port, channels, hear) => {
    const client = new Cluster([{ host, port }], { shardedSubscribers: true });
    client.on('error', () => {});
    await new Promise<void>((resolve) => client.once('ready', () => resolve()));
    client.on('smessage', (_channel, message) => hear(String(message)));
    for (const channel of channels) await client.ssubscribe(channel);
    return (channel, message) => client.spublish(channel, message);
  },
  'node-redis': async (port, channels, hear) => {
    const client = createCluster({ rootNodes: [{ url: `redis://${host}:${port}` }] });
    client.on('error', () => {});
    await client.connect();
    for (const channel of channels) await client.sSubscribe(channel, (message) => hear(message));
    return (channel, message) => client.sPublish(channel, message);
  },
  glide: async (port, channels, hear) => {
    const { GlideClusterClient, GlideClusterClientConfiguration } =
      await import('@valkey/valkey-glide');
    const { Sharded } = GlideClusterClientConfiguration.PubSubChannelModes;
    const addresses = [{ host, port }];
    await GlideClusterClient.createClient({
      addresses,
      pubsubSubscriptions: {
        channelsAndPatterns: { [Sharded]: new Set(channels) },
        callback: ({ message }) => hear(String(message)),
      },
    });
    const publisher = await GlideClusterClient.createClient({ addresses, requestTimeout: 5000 });
    return (channel, message) => publisher.publish(message, channel, true);
  },
};

/**
 * Starts if the client supports shard channels. The result reports on the period since its last
 * call.
 */
export async function watchChannels(client: ClientName, port: number): Promise<() => MessagesSeen> {
  const open = OPEN[client];
  /** The published messages: when each was sent, and how often it was received. */
  const published = new Map<string, number>();
  const heard = new Map<string, number>();
  if (open !== undefined) {
    const channels = Array.from({ length: CHANNELS }, (_, index) => `${client}:${index}`);
    const publish = await open(port, channels, (message) => {
      heard.set(message, (heard.get(message) ?? 0) + 1);
    });
    let number = 0;
    setInterval(() => {
      const message = String(number++);
      publish(channels[number % CHANNELS], message).then(
        () => published.set(message, performance.now()),
        () => {},
      );
    }, GAP_MS);
  }
  return () => {
    const seen = { published: 0, lost: 0, twice: 0 };
    for (const [message, atMs] of published) {
      if (performance.now() - atMs < LATE_MS) continue;
      const times = heard.get(message) ?? 0;
      seen.published++;
      if (times === 0) seen.lost++;
      else if (times > 1) seen.twice++;
      published.delete(message);
      heard.delete(message);
    }
    return seen;
  };
}
