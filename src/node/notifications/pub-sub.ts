/**
 * Pub/Sub: subscriptions, and the delivery of messages.
 *
 * - Channels belong to a tenant, across its namespaces and databases. Tenants are isolated.
 * - Messages arrive in publishing order. None is stored for absent subscribers.
 * - Unread messages count as a client's output, and its subscriptions as its input.
 * - Very many subscriptions change in steps, but take effect at once: see `subscription-change.ts`.
 */
import { slotOfChannel } from '../slots.ts';
import { OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { announceStall, noteReceivers, type LongStallHost } from '../exec/stalls.ts';
import {
  type Publication,
  Audience,
  CHANNEL_KINDS,
  bytesOfSubscription,
  type ChannelKind,
  type Subscriptions,
} from '../connection/subscriptions.ts';
import type { HeldMessages } from '../exec/held-messages.ts';
import type { LongReply } from '../exec/long-reply.ts';
import type { Read } from '../exec/reading.ts';
import { Arguments, latin1 } from '../request/request.ts';
import { atOnce, ITEMS_AT_ONCE, STEP_BYTES, STEP_ITEMS, type Work } from '../exec/work.ts';
import { areLarge, deliveriesOf, receiversOf, sendAtOnce, sendInSteps } from './deliveries.ts';
import type { Session } from '../connection/session.ts';
import { prepare, writeChange, type SubscriptionChange } from './subscription-change.ts';

const TOO_MANY = 'ERR the subscriptions need more memory than max-input allows';
const CLEANED_A_STEP = 1024;
/** Steps grow with the backlog, so that clients cannot leave faster than they are cleaned up. */
const CLEANUP_STEPS_MAX = 512;

/** Entries of the index that may no longer count. */
interface Leftovers {
  readonly session: Session;
  readonly audience: Audience<Session>;
  readonly kind: ChannelKind;
  readonly names: Iterator<string, undefined>;
}

export interface PubSubHost extends LongStallHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly settings: LongStallHost['settings'] & { readonly inputBytesMax: number };
  readonly atomic: {
    readonly isRunning: boolean;
    readonly messages: HeldMessages;
    join(): void;
  };
  readonly suspensions: {
    allows(session: Session, slot: undefined): boolean;
    delaysChannels(session: Session, use: 'changes', goesAhead?: boolean): boolean;
  };
  /** Disconnects a client that may not keep its subscriptions. */
  rightsChanged(session: Session): void;
  readonly proxyHook: unknown;
  /** Undefined: the node is standalone. */
  readonly cluster:
    | (LongStallHost['cluster'] & {
        readonly publications: { spread(publication: Publication): void };
        readonly routing: { shows(slot: number, session: Session): boolean };
      })
    | undefined;
}

type EventMessages = (key: Uint8Array) => Array<[channel: Uint8Array, message: Uint8Array]>;

export class PubSub {
  readonly #node: PubSubHost;
  readonly #audiences = new Map<number, Audience<Session>>();
  /** Any other change of a client's subscriptions cancels its entry. */
  readonly #changes = new Map<Session, SubscriptionChange>();
  readonly #leftovers: Leftovers[] = [];
  #leftoverNames = 0;

  constructor(node: PubSubHost) {
    this.#node = node;
  }

  /** The subscribers in the client's tenant. */
  audienceOf(session: Session): Audience<Session> | undefined {
    return this.#audiences.get(tenantOf(session));
  }

  /** The number of channels, or patterns, in the index. It follows a change in steps gradually. */
  count(kind: ChannelKind): number {
    let sum = 0;
    for (const { entries } of this.#audiences.values()) sum += entries[kind].size;
    return sum;
  }

  #unsubscribe(session: Session, kind: ChannelKind, name: string): void {
    this.#cancelChange(session);
    const { subscriptions } = session;
    if (subscriptions?.names[kind].delete(name) !== true) return;
    subscriptions.bytes -= bytesOfSubscription(kind, name);
    subscriptions.audience.remove(session, kind, name);
    this.#endIfEmpty(session, subscriptions);
  }

  /** Subscribes or unsubscribes, and confirms that. With very many names it returns a read that does. */
  change(call: Call, kind: ChannelKind, isBegun: boolean): Read | undefined {
    const { session } = call;
    const { proxyHook, atomic, suspensions } = this.#node;
    // A client that has turned replies off gets its confirmations too, as pushes.
    const isMuted = session.replyMode === 'off' || session.replyMode === 'skip-this';
    if (!atomic.isRunning && !isMuted) session.writePushes();
    const own = session.subscriptions?.names[kind];
    const count = call.count > 1 ? call.count - 1 : (own?.size ?? 0);
    // `CLIENT REPLY` would mute confirmations that are sent in parts.
    const mayYield = proxyHook === undefined && !atomic.isRunning && session.replyMode === 'on';
    const isLarge = call.ends[call.count - 1] - call.starts[0] > STEP_BYTES;
    const isLong = mayYield && (count > ITEMS_AT_ONCE || isLarge);
    const names = isLong || own === undefined ? new Set<string>() : own;
    const audience = this.#audienceIn(tenantOf(session));
    const change: SubscriptionChange = {
      session,
      audience,
      kind,
      isBegun,
      names,
      changed: [],
      bytes: 0,
    };
    if (isLong) {
      const request = new Arguments().load(call.keep());
      const slot = kind === 'shardChannel' && isBegun ? call.slot : undefined;
      return {
        isEffectiveLast: true,
        isWaiting: () =>
          change.isDelayed === true && suspensions.delaysChannels(session, 'changes', false),
        keptBytes: request.ends[request.count - 1] - request.starts[0],
        write: (reply) => this.#change(change, request, slot, reply),
      };
    }
    announceStall(this.#node, count);
    const out = isMuted ? new OutputBuffer(0) : call.out;
    audience.unsettled++;
    atOnce(prepare(change, call, out));
    this.#apply(change);
    if (isMuted) session.push((pushes) => pushes.append(out.bytes, 0, out.length));
    return undefined;
  }

  /** @param slot that of new shard channels */
  *#change(
    change: SubscriptionChange,
    request: Arguments,
    slot: number | undefined,
    reply: LongReply,
  ): Work {
    const { session, audience } = change;
    const { user } = session;
    audience.unsettled++;
    this.#changes.set(session, change);
    try {
      for (const _ of prepare(change, request, reply.out)) {
        if (change.bytes > this.#node.settings.inputBytesMax) reply.failure = TOO_MANY;
        yield;
        if (this.#changes.get(session) !== change) break;
      }
      while ((change.isDelayed = this.#node.suspensions.delaysChannels(session, 'changes'))) yield;
      const isHere =
        slot === undefined || this.#node.cluster?.routing.shows(slot, session) !== false;
      if (isHere && this.#changes.get(session) === change) this.#apply(change);
      else reply.failure = 'TRYAGAIN a shard has moved while the subscriptions were being changed';
      // Its names were admitted under the permissions that it had at the start.
      if (session.user !== user) this.#node.rightsChanged(session);
    } finally {
      if (this.#changes.get(session) === change) this.#cancelChange(session);
    }
  }

  #apply({ session, audience, kind, names, changed, bytes, isBegun }: SubscriptionChange): void {
    this.#changes.delete(session);
    const subscriptions = this.#subscriptionsOf(session);
    subscriptions.names[kind] = names;
    subscriptions.bytes += bytes;
    this.#endIfEmpty(session, subscriptions);
    if (!isBegun) this.#cleanUp(session, audience, kind, changed);
    this.#settle(audience);
  }

  /** Drops the client's change in steps, if it has one. */
  #cancelChange(session: Session): void {
    const change = this.#changes.size === 0 ? undefined : this.#changes.get(session);
    if (change === undefined) return;
    const { audience, kind, changed } = change;
    this.#changes.delete(session);
    this.#cleanUp(session, audience, kind, changed);
    this.#settle(audience);
  }

  /** Removes all subscriptions of a client that has disconnected or was reset. */
  leave(session: Session): void {
    this.#cancelChange(session);
    if (session.subscriptions === undefined) return;
    const { audience, names } = session.subscriptions;
    session.setSubscriptions(undefined);
    for (const kind of CHANNEL_KINDS) this.#cleanUp(session, audience, kind, names[kind]);
    this.#dropIfUnused(audience);
  }

  #subscriptionsOf(session: Session): Subscriptions<Session> {
    const subscriptions = session.subscriptions ?? {
      audience: this.#audienceIn(tenantOf(session)),
      names: { channel: new Set(), pattern: new Set(), shardChannel: new Set() },
      bytes: 0,
    };
    session.setSubscriptions(subscriptions);
    return subscriptions;
  }

  #endIfEmpty(session: Session, { audience, names }: Subscriptions<Session>): void {
    if (CHANNEL_KINDS.some((kind) => names[kind].size > 0)) return;
    session.setSubscriptions(undefined);
    this.#dropIfUnused(audience);
  }

  #settle(audience: Audience<Session>): void {
    audience.unsettled--;
    this.#dropIfUnused(audience);
  }

  #dropIfUnused(audience: Audience<Session>): void {
    if (audience.isUnused) this.#audiences.delete(audience.tenant);
  }

  /** Removes the client's entries for these names from the index, unless they count. Very many take steps. */
  #cleanUp(
    session: Session,
    audience: Audience<Session>,
    kind: ChannelKind,
    names: ReadonlySet<string> | readonly string[],
  ): void {
    const count = 'size' in names ? names.size : names.length;
    if (count <= ITEMS_AT_ONCE) {
      for (const name of names)
        if (!audience.has(session, kind, name)) audience.remove(session, kind, name);
      return;
    }
    audience.unsettled++;
    this.#leftoverNames += count;
    const isFirst = this.#leftovers.push({ session, audience, kind, names: names.values() }) === 1;
    if (isFirst) this.#node.runtime.timers.defer(this.#cleanSome);
  }

  readonly #cleanSome = (): void => {
    let left = Math.max(CLEANED_A_STEP, this.#leftoverNames / CLEANUP_STEPS_MAX);
    for (; left > 0 && this.#leftovers.length > 0; left--) {
      const { session, audience, kind, names } = this.#leftovers[0];
      const name = names.next().value;
      if (name === undefined) {
        this.#leftovers.shift();
        this.#settle(audience);
        continue;
      }
      this.#leftoverNames--;
      const next = this.#changes.get(session);
      const isComing = next?.audience === audience && next.kind === kind && next.names.has(name);
      if (!isComing && !audience.has(session, kind, name)) audience.remove(session, kind, name);
    }
    if (this.#leftovers.length > 0) this.#node.runtime.timers.defer(this.#cleanSome);
  };

  /**
   * Unsubscribes clients from shard channels that this node no longer serves, and notifies them.
   * They resubscribe elsewhere, and would otherwise get each message twice.
   */
  endShardChannels(isServed: (slot: number, session: Session) => boolean): void {
    announceStall(this.#node, this.count('shardChannel'));
    for (const audience of [...this.#audiences.values()]) {
      for (const name of audience.names('shardChannel')) {
        const slot = slotOfChannel(Buffer.from(name, 'latin1'));
        for (const session of [...audience.subscribers('shardChannel', name)]) {
          if (isServed(slot, session)) continue;
          this.#unsubscribe(session, 'shardChannel', name);
          session.push((out) => writeChange(out, session, 'shardChannel', false, name));
        }
      }
    }
  }

  /**
   * Delivers a message to the subscribers on this node.
   *
   * @param key the key that the message reveals: only users who may see it get the message
   * @returns the number of deliveries: a client may match by name and by patterns
   */
  deliver(
    tenant: number,
    kind: ChannelKind,
    channel: Uint8Array,
    message: Uint8Array,
    key?: Uint8Array,
  ): number {
    const deliveries = deliveriesOf(this.#audiences.get(tenant), kind, channel, message, key);
    const count = receiversOf(deliveries);
    sendAtOnce(deliveries);
    return count;
  }

  *#deliverInSteps(publication: Publication, key?: Uint8Array): Work {
    const { tenant, kind, channel, message } = publication;
    if (key === undefined) this.#node.cluster?.publications.spread(publication);
    yield* sendInSteps(deliveriesOf(this.#audiences.get(tenant), kind, channel, message, key));
    yield;
  }

  /** What `deliver` would return for a message of this client. */
  listeners(session: Session, kind: ChannelKind, channel: Uint8Array): number {
    return receiversOf(deliveriesOf(this.audienceOf(session), kind, channel, channel));
  }

  /** Publishes to all nodes, or to those of the shard; returns the number of local deliveries. */
  publish(session: Session, kind: ChannelKind, channel: Uint8Array, message: Uint8Array): number {
    const { atomic, suspensions, cluster } = this.#node;
    const tenant = tenantOf(session);
    const deliveries = deliveriesOf(this.#audiences.get(tenant), kind, channel, message);
    const count = receiversOf(deliveries);
    if (!atomic.isRunning) {
      const isShort = count <= STEP_ITEMS && !areLarge(deliveries);
      if (isShort || !suspensions.allows(session, undefined)) {
        cluster?.publications.spread({ tenant, kind, channel, message });
        sendAtOnce(deliveries);
        return count;
      }
      atomic.join();
    }
    const held = { tenant, kind, channel: channel.slice(), message: message.slice() };
    atomic.messages.add(channel.length + message.length, () => this.#deliverInSteps(held));
    atomic.messages.areCounted = true;
    return count;
  }

  /**
   * Delivers a keyspace event about `key` to the subscribers on this node: now, or when the request ends.
   *
   * @param messagesOf is called only if the tenant has subscribers by then
   */
  notify(tenant: number, key: Uint8Array, isHeld: boolean, messagesOf: EventMessages): void {
    if (isHeld) {
      const name = latin1(key, 0, key.length);
      this.#node.atomic.messages.add(key.length, () =>
        this.#notifyInSteps(tenant, name, messagesOf),
      );
    } else if (this.#audiences.has(tenant)) {
      for (const [channel, message] of messagesOf(key))
        noteReceivers(this.#node, this.deliver(tenant, 'channel', channel, message, key));
    }
  }

  *#notifyInSteps(tenant: number, name: string, messagesOf: EventMessages): Work {
    if (!this.#audiences.has(tenant)) return void (yield);
    const key = Buffer.from(name, 'latin1');
    for (const [channel, message] of messagesOf(key))
      yield* this.#deliverInSteps({ tenant, kind: 'channel', channel, message }, key);
  }

  #audienceIn(tenant: number): Audience<Session> {
    let audience = this.#audiences.get(tenant);
    if (audience === undefined) {
      audience = new Audience(tenant);
      this.#audiences.set(tenant, audience);
    }
    return audience;
  }
}

function tenantOf({ namespace }: Session): number {
  return namespace?.tenant.record.number ?? 0;
}
