/**
 * Keyspace notifications: messages that tell subscribers of changed, expired and evicted keys, as
 * `notify-keyspace-events` asks for. In a cluster the primary of a key tells its own subscribers.
 */
import { slotIn } from '../slots.ts';
import type { Domain, Engine, RemovalReason } from '../../engine/index.ts';
import type { Call } from '../command/call.ts';
import type { Databases } from '../command/numbered-databases.ts';
import { isUnit, parseValueOptions } from '../commands/options/value-options.ts';
import type { NodeSettings } from '../settings.ts';
import type { PubSub } from './pub-sub.ts';

/** What the commands do to a key that is there afterwards, where it is no `set`. */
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

/** By class: what is done to the elements of collections. */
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
  /** Undefined: the node stands alone. */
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

  /** The command of `call` has changed the key in `bytes[start, end)`; `ref` is 0 where it is gone. */
  changed(domain: Domain, key: Uint8Array, ref: number, call: Call): void {
    const name = call.command?.fullName ?? '';
    const isRenamed = name === 'rename' || name === 'renamenx';
    if (ref === 0) {
      if (!isRenamed && name !== 'move') this.#tell(domain, key, 'g', 'del');
      return;
    }
    if (isRenamed) this.#tell(domain, call.copy(1), 'g', 'rename_from');
    if (name === 'move') this.#tell(call.session.domain, key, 'g', 'move_from');
    const hasDeadline = this.#node.engine.arena.hasDeadline(ref);
    this.tell(domain, key, eventOf(call, name, hasDeadline));
    if (givesDeadline(call, name)) this.tell(domain, key, 'expire');
  }

  /** A command has done to the key what the event says. */
  tell(domain: Domain, key: Uint8Array, event: string): void {
    this.#tell(domain, key, GENERIC.has(event) ? 'g' : (CLASSES.get(event) ?? '$'), event);
  }

  /** A key has gone by itself. */
  removed(domain: Domain, key: Uint8Array, reason: RemovalReason): void {
    const { cluster } = this.#node;
    const isOwn = cluster?.routing.isPrimaryOf(slotIn(domain, key, 0, key.length)) ?? true;
    if (!isOwn) return;
    if (reason === 'expired') this.#tell(domain, key, 'x', 'expired');
    else if (reason === 'evicted') this.#tell(domain, key, 'e', 'evicted');
    else for (const event of ['hexpired', 'del']) this.tell(domain, key, event);
  }

  #tell(domain: Domain, key: Uint8Array, kind: string, event: string): void {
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

/** Whether a command that sets a value was given a deadline, which is an event of its own. */
function givesDeadline(call: Call, name: string): boolean {
  if (name === 'setex' || name === 'psetex') return true;
  if (name === 'set') return isUnit(parseValueOptions(call, 3, name)?.ttl);
  if (name !== 'msetex') return false;
  return isUnit(parseValueOptions(call, 2 + call.integer(1) * 2, name)?.ttl);
}
