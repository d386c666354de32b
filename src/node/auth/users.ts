/**
 * The ACL users of all tenants, which the meta leader pushes to every node. A logged-in connection
 * always has its user's latest rules.
 */
import {
  parseRules,
  type Disconnect,
  type FormerSecret,
  type Push,
  type SecretRecord,
  type User,
} from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { Command } from '../exec/command.ts';
import type { Session } from '../connection/session.ts';
import { Access, type KnownUser } from '../access/access.ts';

export interface UsersHost {
  readonly sessions: ReadonlyMap<number, Session>;
  readonly table: { withContainers(): Command[] };
  readonly clients: { end(session: Session, text: string): void };
  readonly runtime: Pick<Runtime, 'log' | 'network'>;
  rightsChanged(session: Session): void;
}

const keyOf = (tenant: string, name: string): string => `${tenant}:${name}`;

export class Users {
  readonly #node: UsersHost;
  /** Protected mode: while the tenant `default` has no secret, it serves only local clients. */
  isGuarded = false;
  /** The logins whose old connections are closed. */
  disconnects: readonly Disconnect[] = [];
  #users: ReadonlyMap<string, KnownUser> = new Map();
  #formerSecrets: ReadonlyMap<string, FormerSecret> = new Map();

  constructor(node: UsersHost) {
    this.#node = node;
  }

  find(tenant: string, name: string): KnownUser | undefined {
    return this.#users.get(keyOf(tenant, name));
  }

  of(tenant: string): KnownUser[] {
    return [...this.#users.values()].filter(({ record }) => record.tenant === tenant);
  }

  /** A tenant's previous secret, while it is still valid. */
  formerSecretOf(tenant: string, nowMs: number): SecretRecord | undefined {
    const former = this.#formerSecrets.get(tenant);
    return former !== undefined && former.endsAtMs > nowMs ? former : undefined;
  }

  /** Applies a push from the leader, to open connections too. Returns whether the revocations have changed. */
  take({
    users,
    formerSecrets,
    disconnects = [],
    isGuarded,
    revocations,
  }: Push<'access'>): boolean {
    const isChanged = this.#node.runtime.network.membership?.revoke(revocations ?? []) === true;
    this.disconnects = disconnects;
    this.isGuarded = isGuarded === true;
    const commands = this.#node.table.withContainers();
    this.#users = new Map(
      users.map((record) => {
        const key = keyOf(record.tenant, record.name);
        const known = this.#users.get(key);
        const isSame =
          known !== undefined && JSON.stringify(known.record) === JSON.stringify(record);
        return [key, isSame ? known : { record, access: this.#accessOf(record, commands) }];
      }),
    );
    this.#formerSecrets = new Map(formerSecrets.map((former) => [former.tenant, former]));
    for (const session of [...this.#node.sessions.values()]) {
      const { user } = session;
      if (user === undefined) continue;
      const now = this.find(user.record.tenant, user.record.name);
      if (now === undefined) {
        this.#node.clients.end(session, 'ERR the user of this connection was deleted');
      } else if (!now.record.isOn && session.connection.secured?.login !== undefined) {
        this.#node.clients.end(session, 'ERR the user of this connection was disabled');
      } else if (now !== user) {
        session.setUser(now);
        this.#node.rightsChanged(session);
      }
    }
    return isChanged;
  }

  #accessOf(record: User, commands: readonly Command[]): Access | undefined {
    try {
      const access = new Access(parseRules(record.rules).sets, commands);
      return access.isFree(commands) ? undefined : access;
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      const who = `user ${keyOf(record.tenant, record.name)}`;
      this.#node.runtime.log.write('error', `${who} is denied all access on this node: ${message}`);
      return new Access([], commands);
    }
  }
}
