/**
 * Keyspace notifications for changed, expired and evicted keys, as `notify-keyspace-events`
 * selects. In a cluster only the subscribers on the key's primary get them.
 */
import { slotIn } from '../slots.ts';
import type { Domain, Engine, RemovalReason } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import type { Databases } from '../exec/numbered-databases.ts';
import { isUnit, parseValueOptions } from '../commands/options/value-options.ts';
import type { NodeSettings } from '../settings.ts';
import type { PubSub } from './pub-sub.ts';

/** The event of each command that leaves its key in place, unless it is `set`. */
const EVENTS: Readonly<Record<string, string>> = {
  incr: 'incrby',
  decr: 'incrby',
  incrby: 'incrby',
  decrby: 'incrby',
  incrbyfloat: 'incrbyfloat',
  append: 'append',
  setrange: 'setrange',
  setbit: 'setbit',
  bitfield: 'setbit',
  pfadd: 'pfadd',
  pfmerge: 'pfadd',
  move: 'move_to',
  restore: 'restore',
  copy: 'copy_to',
  'restore-asking': 'restore',
  expire: 'expire',
  pexpire: 'expire',
  expireat: 'expire',
  pexpireat: 'expire',
  persist: 'persist',
  rename: 'rename_to',
  renamenx: 'rename_to',
};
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
  readonly settings: Pick<NodeSettings, 'keyspaceEvents'>;
  readonly databases: Pick<Databases, 'numberOf' | 'namespaceOf'>;
  readonly pubSub: Pick<PubSub, 'tell'>;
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
    const name = call.command?.fullName ?? '';
    const isRenamed = name === 'rename' || name === 'renamenx';
    if (ref === 0) {
      if (!isRenamed && name !== 'move') this.#publish(domain, key, 'g', 'del');
      return;
    }
    if (isRenamed) this.#publish(domain, call.copy(1), 'g', 'rename_from');
    if (name === 'move') this.#publish(call.session.domain, key, 'g', 'move_from');
    const hasDeadline = this.#node.engine.arena.hasDeadline(ref);
    this.emit(domain, key, eventOf(call, name, hasDeadline));
    if (givesDeadline(call, name)) this.emit(domain, key, 'expire');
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
    const { databases, pubSub, settings } = this.#node;
    const classes = settings.keyspaceEvents;
    if (!classes.includes('A') && !classes.includes(kind)) return;
    const database = databases.numberOf(domain);
    const tenant = databases.namespaceOf(domain)?.tenant.record.number ?? 0;
    const name = Buffer.from(event);
    if (classes.includes('K')) {
      const channel = Buffer.concat([Buffer.from(`__keyspace@${database}__:`), key]);
      pubSub.tell(tenant, 'channel', channel, name, key);
    }
    if (classes.includes('E')) {
      const channel = Buffer.from(`__keyevent@${database}__:${event}`);
      pubSub.tell(tenant, 'channel', channel, key, key);
    }
  }
}

function eventOf(call: Call, name: string, hasDeadline: boolean): string {
  if (call.event !== undefined) return call.event;
  if (name === 'getex') return hasDeadline ? 'expire' : 'persist';
  if (name !== 'increx') return EVENTS[name] ?? 'set';
  for (let index = 2; index < call.count; index++) {
    if (call.is(index, 'byfloat')) return 'incrbyfloat';
  }
  return 'incrby';
}

/** Whether a command that sets a value also set a TTL, which is a separate event. */
function givesDeadline(call: Call, name: string): boolean {
  if (name === 'setex' || name === 'psetex') return true;
  if (name === 'set') return isUnit(parseValueOptions(call, 3, name)?.ttl);
  if (name !== 'msetex') return false;
  return isUnit(parseValueOptions(call, 2 + call.integer(1) * 2, name)?.ttl);
}
