/**
 * Pub/Sub: subscriptions, and the delivery of messages.
 *
 * - Channels belong to a tenant, across its namespaces and databases. Tenants are isolated.
 * - Messages arrive in publishing order. None is stored for absent subscribers.
 * - Unread messages count as a client's output, and its subscriptions as its input.
 * - Very many subscriptions change in steps, but take effect at once: see `subscription-change.ts`.
 */
import { slotOfChannel } from '../slots.ts';
import {
  writeBulk,
  writeBulkText,
  writePushHeader,
  type RespVersion,
} from '../../base/resp/index.ts';
import { OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import { latin1, type Call } from '../exec/call.ts';
import { announceStep, type LongStepHost } from '../cluster/busy-notice.ts';
import type { Publication } from '../cluster/publications.ts';
import type { HeldMessages } from '../exec/held-messages.ts';
import type { LongCommand } from '../exec/long-commands.ts';
import type { Session } from '../connection/session.ts';
import { SubscriptionChange, writeChange } from './subscription-change.ts';
import {
  Audience,
  CHANNEL_KINDS,
  SUBSCRIPTION_BYTES,
  type ChannelKind,
  type Subscriptions,
} from './subscriptions.ts';

/** Writing this much to subscribers one by one is cheaper than allocating a shared message. */
const COPIED_BYTES_MAX = 1024;

/** In a cluster, a command with more names runs in steps. So does the cleanup after a disconnect. */
const NAMES_AT_ONCE = 4096;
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

export interface PubSubHost extends LongStepHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly atomic: { readonly isRunning: boolean; readonly messages: HeldMessages };
  readonly longCommands: { start(call: Call, work: LongCommand): void };
  readonly proxyHook: unknown;
  /** Undefined: the node is standalone. */
  readonly cluster:
    | (LongStepHost['cluster'] & {
        readonly publications: { spread(publication: Publication): void };
      })
    | undefined;
}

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

  subscribe(session: Session, kind: ChannelKind, name: string): void {
    this.cancelChange(session);
    const subscriptions = this.#subscriptionsOf(session);
    if (subscriptions.names[kind].has(name)) return;
    subscriptions.names[kind].add(name);
    subscriptions.bytes += SUBSCRIPTION_BYTES + name.length;
    subscriptions.audience.add(session, kind, name);
    session.standingChanged();
  }

  unsubscribe(session: Session, kind: ChannelKind, name: string): void {
    this.cancelChange(session);
    const { subscriptions } = session;
    if (subscriptions?.names[kind].delete(name) !== true) return;
    subscriptions.bytes -= SUBSCRIPTION_BYTES + name.length;
    subscriptions.audience.remove(session, kind, name);
    this.#endIfEmpty(session, subscriptions);
  }

  /**
   * Runs a subscribe or unsubscribe command in steps if it has very many names.
   *
   * @returns false if the handler must run it at once
   */
  changeInSteps(call: Call, kind: ChannelKind, isBegun: boolean): boolean {
    const { session } = call;
    const { cluster, proxyHook, atomic, longCommands } = this.#node;
    const count = call.count > 1 ? call.count - 1 : (session.subscriptions?.names[kind].size ?? 0);
    if (count <= NAMES_AT_ONCE || cluster === undefined || proxyHook !== undefined) return false;
    // `CLIENT REPLY` would mute confirmations that are sent in parts.
    if (atomic.isRunning || session.replyMode !== 'on') {
      announceStep(this.#node, count);
      return false;
    }
    const known = this.#changes.get(session);
    if (known?.isPrepared === true && known.request.starts === call.starts) {
      this.#apply(known, isBegun);
      session.writePushes();
      longCommands.start(call, known.takeConfirmations());
      return true;
    }
    this.cancelChange(session);
    const change = new SubscriptionChange(call, this.#audienceIn(tenantOf(session)), kind, isBegun);
    change.audience.unsettled++;
    this.#changes.set(session, change);
    longCommands.start(call, change);
    session.block({ reason: 'steps', request: change.request });
    return true;
  }

  #apply(
    { session, audience, kind, names, changed, bytes }: SubscriptionChange,
    isBegun: boolean,
  ): void {
    this.#changes.delete(session);
    const subscriptions = this.#subscriptionsOf(session);
    subscriptions.names[kind] = names;
    subscriptions.bytes += bytes;
    this.#endIfEmpty(session, subscriptions);
    session.standingChanged();
    if (!isBegun) this.#cleanUp(session, audience, kind, changed.values(), changed.length);
    this.#settle(audience);
  }

  /** Drops the client's prepared change, if it has one. Call it when that request has been refused. */
  cancelChange(session: Session): void {
    const change = this.#changes.size === 0 ? undefined : this.#changes.get(session);
    if (change === undefined) return;
    const { audience, kind, changed } = change;
    this.#changes.delete(session);
    change.cancel();
    this.#cleanUp(session, audience, kind, changed.values(), changed.length);
    this.#settle(audience);
  }

  /** Removes all subscriptions of a client that has disconnected or was reset. */
  leave(session: Session): void {
    this.cancelChange(session);
    if (session.subscriptions === undefined) return;
    const { audience, names } = session.subscriptions;
    session.subscriptions = undefined;
    session.standingChanged();
    for (const kind of CHANNEL_KINDS) {
      const { size } = names[kind];
      if (size > NAMES_AT_ONCE && this.#node.cluster !== undefined)
        this.#cleanUp(session, audience, kind, names[kind].values(), size);
      else for (const name of names[kind]) audience.remove(session, kind, name);
    }
    this.#dropIfUnused(audience);
  }

  #subscriptionsOf(session: Session): Subscriptions<Session> {
    return (session.subscriptions ??= {
      audience: this.#audienceIn(tenantOf(session)),
      names: { channel: new Set(), pattern: new Set(), shardChannel: new Set() },
      bytes: 0,
    });
  }

  #endIfEmpty(session: Session, { audience, names }: Subscriptions<Session>): void {
    if (CHANNEL_KINDS.some((kind) => names[kind].size > 0)) return;
    session.subscriptions = undefined;
    session.standingChanged();
    this.#dropIfUnused(audience);
  }

  #settle(audience: Audience<Session>): void {
    audience.unsettled--;
    this.#dropIfUnused(audience);
  }

  #dropIfUnused(audience: Audience<Session>): void {
    if (audience.isUnused) this.#audiences.delete(audience.tenant);
  }

  /** Removes the client's entries for these names from the index, in steps, unless they count. */
  #cleanUp(
    session: Session,
    audience: Audience<Session>,
    kind: ChannelKind,
    names: Leftovers['names'],
    count: number,
  ): void {
    audience.unsettled++;
    this.#leftoverNames += count;
    const isFirst = this.#leftovers.push({ session, audience, kind, names }) === 1;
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
    announceStep(this.#node, this.count('shardChannel'));
    for (const audience of [...this.#audiences.values()]) {
      for (const name of audience.names('shardChannel')) {
        const slot = slotOfChannel(Buffer.from(name, 'latin1'));
        for (const session of [...audience.subscribers('shardChannel', name)]) {
          if (isServed(slot, session)) continue;
          this.unsubscribe(session, 'shardChannel', name);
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
    const audience = this.#audiences.get(tenant);
    if (audience === undefined) return 0;
    const word = kind === 'shardChannel' ? 'smessage' : 'message';
    const subscribers = audience.subscribers(kind, latin1(channel, 0, channel.length));
    let delivered = subscribers.size === 0 ? 0 : send(subscribers, word, [channel, message], key);
    if (kind === 'shardChannel') return delivered;
    for (const [pattern, matches] of audience.matchers) {
      if (!matches(channel)) continue;
      const matched = audience.subscribers('pattern', pattern);
      const parts = [Buffer.from(pattern, 'latin1'), channel, message];
      delivered += send(matched, 'pmessage', parts, key);
    }
    return delivered;
  }

  /** What `deliver` would return for a message of this client. */
  listeners(session: Session, kind: ChannelKind, channel: Uint8Array): number {
    const audience = this.audienceOf(session);
    if (audience === undefined) return 0;
    let count = audience.subscribers(kind, latin1(channel, 0, channel.length)).size;
    if (kind === 'shardChannel') return count;
    for (const [pattern, matches] of audience.matchers) {
      if (matches(channel)) count += audience.subscribers('pattern', pattern).size;
    }
    return count;
  }

  /** Publishes to all nodes, or to those of the shard; returns the number of local deliveries. */
  publish(session: Session, kind: ChannelKind, channel: Uint8Array, message: Uint8Array): number {
    const tenant = tenantOf(session);
    if (!this.#isHolding()) return this.#publishNow({ tenant, kind, channel, message });
    const held = { tenant, kind, channel: channel.slice(), message: message.slice() };
    this.#node.atomic.messages.add(channel.length + message.length, () => this.#publishNow(held));
    return this.listeners(session, kind, channel);
  }

  #publishNow(publication: Publication): number {
    const { tenant, kind, channel, message } = publication;
    this.#node.cluster?.publications.spread(publication);
    return this.deliver(tenant, kind, channel, message);
  }

  /** Delivers a keyspace event about `key` to the subscribers on this node. */
  notify(tenant: number, channel: Uint8Array, message: Uint8Array, key: Uint8Array): void {
    if (!this.#isHolding()) {
      this.deliver(tenant, 'channel', channel, message, key);
      return;
    }
    const [ownMessage, ownKey] = [Uint8Array.from(message), Uint8Array.from(key)];
    this.#node.atomic.messages.add(channel.length + message.length + key.length, () =>
      this.deliver(tenant, 'channel', channel, ownMessage, ownKey),
    );
  }

  /** Whether work is running that may be suspended. */
  #isHolding(): boolean {
    return this.#node.atomic.isRunning && this.#node.cluster !== undefined;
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

/** For many clients, encodes the message once for each protocol version. */
function send(
  sessions: ReadonlySet<Session>,
  word: string,
  parts: readonly Uint8Array[],
  key: Uint8Array | undefined,
): number {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const isShared = sessions.size * (length + 100) > COPIED_BYTES_MAX;
  const encoded: Partial<Record<number, Uint8Array<ArrayBuffer>>> = {};
  let count = 0;
  for (const session of sessions) {
    const { version, user } = session;
    if (key !== undefined && user?.access?.sees(key) === false) continue;
    if (isShared) session.pushShared((encoded[version] ??= encode(version, word, parts, length)));
    else session.push((out) => writeMessage(out, version, word, parts));
    count++;
  }
  return count;
}

function encode(
  version: RespVersion,
  word: string,
  parts: readonly Uint8Array[],
  length: number,
): Uint8Array<ArrayBuffer> {
  const out = new OutputBuffer(length + 100);
  writeMessage(out, version, word, parts);
  return out.bytes.slice(0, out.length);
}

function writeMessage(
  out: OutputBuffer,
  version: RespVersion,
  word: string,
  parts: readonly Uint8Array[],
): void {
  writePushHeader(out, parts.length + 1, version);
  writeBulkText(out, word);
  for (const part of parts) writeBulk(out, part);
}
