/** A client's subscriptions, and their index; see `notifications/pub-sub.ts`. */
import { compiledBytesOf, compileGlob, type Glob } from '../request/glob.ts';

/** A cluster-wide channel, a pattern of such channels, or a shard channel. */
export type ChannelKind = 'channel' | 'pattern' | 'shardChannel';

export const CHANNEL_KINDS = ['channel', 'pattern', 'shardChannel'] as const;

/** The memory overhead of a subscription. */
const SUBSCRIPTION_BYTES = 300;

/** The approximate memory of a subscription. */
export const bytesOfSubscription = (kind: ChannelKind, name: string): number =>
  SUBSCRIPTION_BYTES + name.length + (kind === 'pattern' ? compiledBytesOf(name) : 0);

/** The subscriptions of one client. Names are Latin-1. */
export interface Subscriptions<Client extends Subscriber<Client>> {
  readonly audience: Audience<Client>;
  readonly names: Record<ChannelKind, Set<string>>;
  /** Their approximate memory use. */
  bytes: number;
}

interface Subscriber<Client extends Subscriber<Client>> {
  readonly subscriptions: Subscriptions<Client> | undefined;
}

const NO_CLIENTS: ReadonlySet<never> = new Set();

/**
 * An index of one tenant's subscribers. A client's own `names` decide what it is subscribed to:
 * while very many change in steps, the index also has entries that do not count yet, or any longer.
 */
export class Audience<Client extends Subscriber<Client>> {
  readonly tenant: number;
  readonly entries: Record<ChannelKind, Map<string, Set<Client>>> = {
    channel: new Map(),
    pattern: new Map(),
    shardChannel: new Map(),
  };
  /** The patterns of `entries` that do not compile to their own text. */
  readonly globs = new Map<string, Glob>();
  /** The changes in steps that are in progress. */
  unsettled = 0;
  /** Shared by the names that only this client has, so a set of one is never changed. */
  readonly #alone = new WeakMap<Client, Set<Client>>();

  constructor(tenant: number) {
    this.tenant = tenant;
  }

  get isUnused(): boolean {
    return this.unsettled === 0 && CHANNEL_KINDS.every((kind) => this.entries[kind].size === 0);
  }

  has({ subscriptions }: Client, kind: ChannelKind, name: string): boolean {
    return subscriptions?.audience === this && subscriptions.names[kind].has(name);
  }

  subscribers(kind: ChannelKind, name: string): ReadonlySet<Client> {
    const clients = this.entries[kind].get(name);
    if (clients === undefined || this.unsettled === 0) return clients ?? NO_CLIENTS;
    return new Set([...clients].filter((client) => this.has(client, kind, name)));
  }

  /** The channels or patterns that have subscribers. */
  names(kind: ChannelKind): string[] {
    const all = [...this.entries[kind].keys()];
    return this.unsettled === 0 ? all : all.filter((name) => this.subscribers(kind, name).size > 0);
  }

  add(client: Client, kind: ChannelKind, name: string): void {
    const others = this.entries[kind].get(name);
    if (others !== undefined) {
      if (others.size > 1) others.add(client);
      else this.entries[kind].set(name, new Set([...others, client]));
      return;
    }
    const alone = this.#alone.get(client) ?? new Set([client]);
    this.#alone.set(client, alone);
    this.entries[kind].set(name, alone);
    const glob = kind === 'pattern' ? compileGlob(Buffer.from(name, 'latin1')) : name;
    if (glob !== name) this.globs.set(name, glob);
  }

  remove(client: Client, kind: ChannelKind, name: string): void {
    const others = this.entries[kind].get(name);
    if (others?.has(client) !== true) return;
    if (others.size > 1) {
      others.delete(client);
      return;
    }
    this.entries[kind].delete(name);
    if (kind === 'pattern') this.globs.delete(name);
  }
}

export interface Publication {
  /** The tenant's number in the cluster. */
  readonly tenant: number;
  readonly kind: ChannelKind;
  readonly channel: Uint8Array;
  readonly message: Uint8Array;
}
