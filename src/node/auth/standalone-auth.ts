/**
 * Authentication on a standalone node, as in Redis: a secret, ACL users and protected mode.
 *
 * The users are fixed at start-up. If the node has a secret, it replaces the passwords of the user
 * `default`, whose other rules still apply.
 */
import { DEFAULT_TENANT, digestOf, isLoopback, type User } from '../../model/index.ts';
import { AccessLog } from '../access/access-log.ts';
import { Users, type UsersHost } from './users.ts';
import type { Session } from '../connection/session.ts';
import { ERRORS } from '../exec/errors.ts';
import { sameBytes } from '../same-bytes.ts';
import type { NodeSettings } from '../settings.ts';

export interface StandaloneAuthHost extends UsersHost {
  readonly options: { readonly users?: readonly User[]; readonly isProtected?: boolean };
  readonly settings: Pick<NodeSettings, 'secret'>;
  readonly nowMs: number;
}

const PROTECTED =
  'DENIED protected mode accepts only local clients, because the default user has no password: ' +
  'set requirepass, or protected-mode no, in the configuration file';

export class StandaloneAuth {
  readonly users: Users;
  readonly accessLog = new AccessLog();
  readonly #node: StandaloneAuthHost;

  constructor(node: StandaloneAuthHost) {
    this.#node = node;
    this.users = new Users(node);
    const { users } = node.options;
    if (users !== undefined) this.users.take({ users: [...users], formerSecrets: [] });
  }

  /** Whether a connection has to authenticate before it may do anything. */
  needsSecret(): boolean {
    const { isOn, isOpen } = this.#recordOf(DEFAULT_TENANT) ?? { isOn: true, isOpen: true };
    return this.#node.settings.secret !== '' || !isOn || isOpen !== true;
  }

  /** Sets up a new connection, or returns the error with which it is rejected. */
  opened(session: Session): string | undefined {
    const isGuarded = this.#node.options.isProtected === true && !this.needsSecret();
    if (isGuarded && !isLoopback(session.connection.remote.host)) return PROTECTED;
    this.reset(session);
    return undefined;
  }

  /** Logs it in as the user that its certificate names, if any, or else as a new connection. */
  reset(session: Session): void {
    const { login = '' } = session.connection.secured ?? {};
    const isCertified = this.#recordOf(login)?.isOn ?? login === DEFAULT_TENANT;
    session.setUser(this.users.find(DEFAULT_TENANT, isCertified ? login : DEFAULT_TENANT));
    session.setAuthenticated(isCertified || !this.needsSecret());
  }

  /** Logs a connection in, or returns the error. */
  authenticate(session: Session, name: string, secret: Uint8Array): string | undefined {
    if (!this.#accepts(name, secret)) {
      const refused = { reason: 'auth', context: 'toplevel', object: 'auth', user: name } as const;
      this.accessLog.add(session, refused, this.#node.nowMs);
      return ERRORS.wrongPass;
    }
    session.setUser(this.users.find(DEFAULT_TENANT, name));
    session.setAuthenticated(true);
    return undefined;
  }

  #accepts(name: string, given: Uint8Array): boolean {
    const record = this.#recordOf(name);
    if (record?.isOn === false) return false;
    const { secret } = this.#node.settings;
    if (name === DEFAULT_TENANT && secret !== '') return sameBytes(given, Buffer.from(secret));
    if (record === undefined) return name === DEFAULT_TENANT;
    const hashed = Buffer.from(`sha256$${digestOf(given)}`);
    const isAmong = record.secrets.some(({ hash }) => sameBytes(hashed, Buffer.from(hash)));
    return isAmong || record.isOpen === true;
  }

  #recordOf(name: string): User | undefined {
    return this.users.find(DEFAULT_TENANT, name)?.record;
  }
}
