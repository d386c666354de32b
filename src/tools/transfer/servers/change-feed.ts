/**
 * Reports the keys that are modified on a server. It uses `CLIENT TRACKING` in broadcast mode, which needs
 * neither `PSYNC` nor `CONFIG`, and otherwise keyspace notifications. After a gap, the slots of the node
 * are noted in `Server.changes`.
 */
import { CachectlError, formatAddress } from '../../../model/index.ts';
import { ReplyError, replyText, type Reply } from '../../../base/resp/index.ts';
import type { Address } from '../../../base/runtime/index.ts';
import { bytesOf, itemsOf, ServerLink } from './link.ts';
import { isTransient } from './retry.ts';
import type { Server } from './server.ts';

const NOTIFICATIONS_HINT =
  'Allow HELLO and CLIENT TRACKING for this user, or else allow it +psubscribe &__keyevent@*__:* and set notify-keyspace-events to EA.';

interface Listener {
  /** The database is not known. */
  changed(key: Buffer): void;
  /** Any key may have changed, as by a flush. */
  invalidated(): void;
}

export class ChangeFeed {
  readonly #server: Server;
  readonly #listener: Listener;
  readonly #links = new Map<string, ServerLink>();
  #usesNotifications = false;

  constructor(server: Server, listener: Listener) {
    this.#server = server;
    this.#listener = listener;
  }

  /** Subscribes to each primary that has no feed, and waits for the changes made before this call. */
  async sync(): Promise<void> {
    const server = this.#server;
    for (const retry = server.retry(); ; await server.refresh()) {
      const errors = await Promise.all(server.primaries.map((node) => this.#syncNode(node)));
      const error = errors.find((it) => it !== undefined);
      if (error === undefined) return;
      await retry.after(error);
    }
  }

  /** False for keyspace notifications: their setting can be unreadable, or change without notice. */
  get isComplete(): boolean {
    return !this.#usesNotifications;
  }

  async #syncNode(node: Address): Promise<ReplyError | undefined> {
    const name = formatAddress(node);
    let link = this.#links.get(name);
    if (link === undefined || link.failure !== undefined) {
      const subscribed = await this.#subscribe(node);
      if (subscribed instanceof ReplyError) return subscribed;
      this.#links.set(name, (link = subscribed));
      this.#server.distrust(node);
    }
    // Redis sends invalidations at the end of an event loop iteration, after the first reply.
    await link.ask('PING');
    await link.ask('PING');
    return link.failure;
  }

  async #subscribe(node: Address): Promise<ServerLink | ReplyError> {
    const link = await this.#server.dial(node);
    if (!(link instanceof ServerLink)) return link;
    link.onMessage = (message) => this.#take(message);
    const isLastResort = this.#usesNotifications;
    const reply = await (isLastResort ? this.#listen(link) : this.#track(link));
    if (!(reply instanceof ReplyError)) return link;
    link.close();
    if (isTransient(reply)) return reply;
    if (isLastResort) throw this.#unavailable(reply.text);
    this.#usesNotifications = true;
    return this.#subscribe(node);
  }

  async #track(link: ServerLink): Promise<Reply> {
    const hello = await link.ask('HELLO', '3');
    return hello instanceof ReplyError ? hello : link.ask('CLIENT', 'TRACKING', 'ON', 'BCAST');
  }

  async #listen(link: ServerLink): Promise<Reply> {
    const [, setting] = itemsOf(await link.ask('CONFIG', 'GET', 'notify-keyspace-events'));
    const classes = setting === undefined ? undefined : (replyText(setting) ?? '');
    if (classes === undefined || (classes.includes('E') && classes.includes('A'))) {
      return link.ask('PSUBSCRIBE', '__keyevent@*__:*');
    }
    return new ReplyError(`it refuses CLIENT TRACKING, and notify-keyspace-events is '${classes}'`);
  }

  /** `invalidate keys`, or `pmessage pattern channel key`. */
  #take(message: readonly Reply[]): void {
    const kind = replyText(message[0]);
    if (kind === 'pmessage') this.#listener.changed(bytesOf(message[3]));
    else if (kind !== 'invalidate') return;
    else if (message[1] === null) this.#listener.invalidated();
    else for (const key of itemsOf(message[1])) this.#listener.changed(bytesOf(key));
  }

  #unavailable(reason: string): CachectlError {
    const message = `cannot follow the changes of ${this.#server.name}: ${reason}`;
    return new CachectlError('ERR_CACHECTL_SERVER', message, { hint: NOTIFICATIONS_HINT });
  }
}
