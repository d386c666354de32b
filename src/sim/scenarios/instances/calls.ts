/** Follows the calls of all instances: their outcomes, and the keys and servers that they use. */
import { slotOfText } from '../../worlds/cluster/parts.ts';
import type { ServiceFile } from '../service/schema.ts';
import { homeSlotOfUser } from '../service/topology.ts';
import type { Command } from './commands.ts';
import type { ConnectionObserver, RecordedConnection, Sent } from './connections.ts';
import type { History } from './history.ts';
import type { Sandbox } from './sandbox/sandbox.ts';

/** Clients handle these by themselves. */
const DETOUR = /^(?:MOVED|ASK|NOSCRIPT) /;
/** The cluster works, and the command was wrong or had nothing to do. */
const REFUSAL =
  /^(?:ERR(?! .*(?:unknown outcome|outcome is unknown))|WRONGTYPE|BUSYGROUP|BUSYKEY|NOGROUP|CROSSSLOT)/;
const RECENT_MAX = 64;
export const COMMANDS = 'commands';

/** Calls of one kind that have been failing. */
export interface Trouble {
  readonly sinceUs: number;
  readonly lastUs: number;
  readonly cause: string;
}

/** A failure after which an instance has not shown that it still works. */
export interface Doubt {
  readonly cause: string;
}

export interface KeyUse {
  readonly key: string;
  readonly user: string;
  readonly server: string;
}

export class Calls implements ConnectionObserver {
  readonly history: History;
  succeeded = 0;
  failed = 0;
  lastError: string | undefined;
  /** The open connections to the cluster. */
  readonly connections = new Set<RecordedConnection>();
  /** When each hash slot and each server was last sent a command. */
  readonly usedUs = new Map<number | string, number>();
  /** The latest commands on keys. */
  readonly recent: KeyUse[] = [];
  /** By instance, and then by `COMMANDS` or an HTTP route. */
  readonly troubles = new Map<Sandbox, Map<string, Trouble>>();
  /** By instance, and then by `COMMANDS` or the name of a blocking command. Outlives the instance. */
  readonly doubts = new Map<Sandbox, Map<string, Doubt>>();
  /** The instances whose next write loses its reply, each with a callback for that moment. */
  readonly losingReply = new Map<string, { skip: number; readonly onLost: () => void }>();
  readonly #file: ServiceFile;
  /** `instance server`, for each connection that was lost and has no successor yet. */
  readonly #lost = new Set<string>();
  /** Kinds of calls that have succeeded in any instance. */
  readonly #working = new Set<string>();

  constructor(file: ServiceFile, history: History) {
    this.#file = file;
    this.history = history;
  }

  connected(connection: RecordedConnection): void {
    const { sandbox, remote } = connection;
    this.connections.add(connection);
    if (this.#lost.delete(`${sandbox.name} ${remote.host}`)) {
      this.history.note(sandbox.name, `reconnects to ${remote.host}`);
    }
  }

  cannotConnect(sandbox: Sandbox, server: string, code: string): void {
    this.#disconnected(sandbox, server, `cannot connect to ${server}: ${code}`);
  }

  closed(connection: RecordedConnection, cause: string | undefined): void {
    const { sandbox, remote } = connection;
    this.connections.delete(connection);
    if (cause === undefined) return;
    this.#disconnected(sandbox, remote.host, `loses a connection to ${remote.host}: ${cause}`);
  }

  sent(
    { sandbox, remote: { host: server }, user }: RecordedConnection,
    { name, keys, isWork, blocksMs }: Sent,
  ): void {
    if (!isWork) return;
    // A worker that waits for a job again has recovered, even if no job comes.
    if (blocksMs > 0) for (const kind of [name, COMMANDS]) this.doubts.get(sandbox)?.delete(kind);
    const nowUs = this.history.nowUs();
    this.usedUs.set(server, nowUs);
    const key = keys.at(0);
    if (key === undefined) return;
    const home = homeSlotOfUser(this.#file, user);
    for (const each of keys) this.usedUs.set(slotOfText(each, home), nowUs);
    if (this.recent.push({ key, user, server }) > RECENT_MAX) this.recent.shift();
  }

  /** @param command undefined for a subscription */
  ended(
    { sandbox, remote }: RecordedConnection,
    command: Command | undefined,
    error?: string,
  ): void {
    const isWork = command?.isWork ?? true;
    if (error === undefined) {
      if (!isWork) return;
      this.succeeded += 1;
      this.worked(sandbox, COMMANDS);
      return;
    }
    const isLogin = command?.name === 'AUTH' || command?.user !== undefined;
    if (DETOUR.test(error) || !(isWork || isLogin)) return;
    this.failed += 1;
    // What follows a refused login says less than the refusal.
    if (!error.startsWith('NOAUTH') || this.lastError === undefined) this.lastError = error;
    if (REFUSAL.test(error)) return;
    this.history.note(sandbox.name, `> ${remote.host} ${command?.name} fails: ${error}`);
    this.troubled(sandbox, COMMANDS, error);
    // The commands of its other connections say nothing about a worker's loop.
    if (command !== undefined && command.blocksMs > 0) this.#doubt(sandbox, command.name, error);
  }

  losesReply({ sandbox: { name } }: RecordedConnection, { text }: Command): boolean {
    const plan = this.losingReply.get(name);
    if (plan === undefined || plan.skip-- > 0) return false;
    this.losingReply.delete(name);
    this.history.note(name, `loses the reply to ${text}`);
    plan.onLost();
    return true;
  }

  worked(sandbox: Sandbox, kind: string): void {
    this.#working.add(kind);
    this.troubles.get(sandbox)?.delete(kind);
    this.doubts.get(sandbox)?.delete(kind);
  }

  troubled(sandbox: Sandbox, kind: string, cause: string): void {
    // What has never worked cannot recover.
    if (!this.#working.has(kind)) return;
    const lastUs = this.history.nowUs();
    const own = this.troubles.get(sandbox) ?? new Map<string, Trouble>();
    own.set(kind, { sinceUs: own.get(kind)?.sinceUs ?? lastUs, lastUs, cause });
    this.troubles.set(sandbox, own);
    if (kind === COMMANDS) this.#doubt(sandbox, kind, cause);
  }

  connectionsOf(sandbox: Sandbox): RecordedConnection[] {
    return [...this.connections].filter((connection) => connection.sandbox === sandbox);
  }

  /** The instance has ended. */
  forget(sandbox: Sandbox): void {
    for (const connection of this.connectionsOf(sandbox)) this.connections.delete(connection);
    this.troubles.delete(sandbox);
  }

  #doubt(sandbox: Sandbox, kind: string, cause: string): void {
    const own = this.doubts.get(sandbox) ?? new Map<string, Doubt>();
    if (!own.has(kind)) this.doubts.set(sandbox, own.set(kind, { cause }));
  }

  #disconnected(sandbox: Sandbox, server: string, text: string): void {
    this.#lost.add(`${sandbox.name} ${server}`);
    this.lastError ??= `${sandbox.name} ${text}`;
    this.history.note(sandbox.name, text);
    this.troubled(sandbox, COMMANDS, `it ${text}`);
  }
}
