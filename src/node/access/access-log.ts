/** One tenant's `ACL LOG`: recent denials, with a count of their repetitions. */
import { excerpt, type Address } from '../../base/runtime/index.ts';

const ENTRIES_MAX = 128;
const OBJECT_LENGTH_MAX = 256;
/** A denial that is repeated within this time updates the existing entry. */
const SAME_MS = 60_000;

export interface Refused {
  readonly reason: 'command' | 'key' | 'channel' | 'auth' | 'tls-cert';
  readonly context: 'toplevel' | 'multi' | 'lua';
  /** The command, key or channel. */
  readonly object: string;
  readonly user: string;
}

export interface RefusedEntry extends Refused {
  readonly id: number;
  readonly client: string;
  readonly firstMs: number;
  lastMs: number;
  count: number;
}

interface Client {
  readonly id: number;
  readonly connection: { readonly remote: Address };
}

export class AccessLog {
  /** The newest first. */
  entries: RefusedEntry[] = [];
  #nextId = 0;

  add({ connection, id }: Client, refused: Refused, nowMs: number): void {
    const object = excerpt(refused.object, OBJECT_LENGTH_MAX);
    const user = excerpt(refused.user, OBJECT_LENGTH_MAX);
    const known = this.entries.find(
      (entry) =>
        entry.user === user &&
        entry.reason === refused.reason &&
        entry.context === refused.context &&
        entry.object === object &&
        nowMs - entry.firstMs < SAME_MS,
    );
    if (known !== undefined) {
      known.count++;
      known.lastMs = nowMs;
      return;
    }
    const { host, port } = connection.remote;
    const client = `id=${id} addr=${host}:${port}`;
    const times = { firstMs: nowMs, lastMs: nowMs, count: 1 };
    this.entries.unshift({
      ...refused,
      object,
      user,
      id: this.#nextId++,
      client,
      ...times,
    });
    this.entries.length = Math.min(this.entries.length, ENTRIES_MAX);
  }
}
