/**
 * Keyspace notifications for changed, expired and evicted keys, as `notify-keyspace-events`
 * selects. In a cluster only the subscribers on the key's primary get them.
 */
import { slotIn } from '../slots.ts';
import type { Domain, Engine, RemovalReason } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import type { Databases } from '../exec/numbered-databases.ts';
import type { NodeSettings } from '../settings.ts';
import type { PubSub } from './pub-sub.ts';

const GENERIC: ReadonlySet<string> = new Set(
  'del expire persist restore copy_to rename_from rename_to move_from move_to'.split(' '),
);

/** The events of collections, by class. */
const OF_ELEMENTS: Readonly<Record<string, string>> = {
  h: 'hset hdel hincrby hincrbyfloat hexpire hexpired hpersist',
  l: 'lpush rpush lpop rpop linsert lset lrem ltrim sortstore',
  s: 'sadd srem spop sinterstore sunionstore sdiffstore',
  z:
    'zadd zincr zrem zpopmin zpopmax zremrangebyrank zremrangebyscore zremrangebylex zrangestore ' +
    'zinterstore zunionstore zdiffstore georadiusstore geosearchstore',
  t:
    'xadd xdel xtrim xsetid xgroup-create xgroup-setid xgroup-destroy xgroup-createconsumer ' +
    'xgroup-delconsumer',
};
const CLASSES: ReadonlyMap<string, string> = new Map(
  Object.entries(OF_ELEMENTS).flatMap(([kind, events]) =>
    events.split(' ').map((event) => [event, kind] as const),
  ),
);

export interface KeyspaceEventsHost {
  readonly engine: Pick<Engine, 'arena'>;
  readonly atomic: { readonly isRunning: boolean; readonly call: Call | undefined };
  readonly settings: Pick<NodeSettings, 'keyspaceEvents'>;
  readonly requestSettings: Pick<NodeSettings, 'keyspaceEvents'>;
  readonly databases: Pick<Databases, 'numberOf' | 'namespaceOf'>;
  readonly pubSub: Pick<PubSub, 'notify'>;
  /** Undefined: the node is standalone. */
  readonly cluster: { readonly routing: { isPrimaryOf(slot: number): boolean } } | undefined;
}

export class KeyspaceEvents {
  readonly #node: KeyspaceEventsHost;

  constructor(node: KeyspaceEventsHost) {
    this.#node = node;
  }

  get isUsed(): boolean {
    return /[KE]/.test(this.#node.settings.keyspaceEvents);
  }

  /** Publishes the events for a command's change of a key; `ref` is 0 if it was deleted. */
  changed(domain: Domain, key: Uint8Array, ref: number, call: Call): void {
    const { event = 'set', setsExpiry } = call.command?.spec ?? {};
    if (ref === 0) {
      if (event !== 'rename_to' && event !== 'move_to') this.#publish(domain, key, 'g', 'del');
      return;
    }
    if (event === 'rename_to') this.#publish(domain, call.copy(1), 'g', 'rename_from');
    if (event === 'move_to') this.#publish(call.session.domain, key, 'g', 'move_from');
    const hasExpiry = this.#node.engine.arena.hasDeadline(ref);
    const name = call.event ?? (typeof event === 'string' ? event : event(call, hasExpiry));
    this.emit(domain, key, name);
    if (setsExpiry?.(call) === true) this.emit(domain, key, 'expire');
  }

  /** Publishes an event in the class that its name implies. */
  emit(domain: Domain, key: Uint8Array, event: string): void {
    this.#publish(domain, key, GENERIC.has(event) ? 'g' : (CLASSES.get(event) ?? '$'), event);
  }

  /** Publishes an expiry or an eviction. */
  removed(domain: Domain, key: Uint8Array, reason: RemovalReason): void {
    const { cluster } = this.#node;
    const isOwn = cluster?.routing.isPrimaryOf(slotIn(domain, key, 0, key.length)) ?? true;
    if (!isOwn) return;
    if (reason === 'expired') this.#publish(domain, key, 'x', 'expired');
    else if (reason === 'evicted') this.#publish(domain, key, 'e', 'evicted');
    else for (const event of ['hexpired', 'del']) this.emit(domain, key, event);
  }

  #publish(domain: Domain, key: Uint8Array, kind: string, event: string): void {
    const { databases, pubSub, requestSettings, settings, atomic } = this.#node;
    const namespace = databases.namespaceOf(domain);
    // A request may evict from another namespace, whose later events do not wait for its end.
    const isOfRequest = atomic.isRunning && atomic.call?.session.namespace === namespace;
    const classes = (isOfRequest ? requestSettings : settings).keyspaceEvents;
    if (!classes.includes('A') && !classes.includes(kind)) return;
    const database = databases.numberOf(domain);
    const tenant = namespace?.tenant.record.number ?? 0;
    pubSub.notify(tenant, key, isOfRequest, (name) => messagesOf(classes, database, event, name));
  }
}

function messagesOf(classes: string, database: number, event: string, key: Uint8Array) {
  const messages: Array<[channel: Uint8Array, message: Uint8Array]> = [];
  if (classes.includes('K')) {
    const channel = Buffer.concat([Buffer.from(`__keyspace@${database}__:`), key]);
    messages.push([channel, Buffer.from(event)]);
  }
  if (classes.includes('E')) messages.push([Buffer.from(`__keyevent@${database}__:${event}`), key]);
  return messages;
}
