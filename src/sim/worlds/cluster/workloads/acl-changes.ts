/**
 * An ACL user subscribes to a channel and blocks on a list, at a node or a proxy. Then an administrator
 * revokes both, while the tenant keeps publishing. Each round uses the next letter as the name.
 *
 * Promise: once a server refuses the user's new commands, the connections that were already listening or
 * blocked there get nothing that is written from then on. A proxy's clients block at a node, so for them
 * the nodes must have the new rules, too.
 */
import { z } from 'zod';
import { RpcClient } from '../../../../rpc/index.ts';
import type { Runtime } from '../../../../base/runtime/index.ts';
import { OracleViolation } from '../../../kernel/simulation.ts';
import { metaAddresses } from '../parts.ts';
import { isList, type Plain } from '../replies/questions.ts';
import { isProxy } from '../scenario.ts';
import { isError, TenantConnection } from './tenant-connection.ts';
import {
  duringFaults,
  nodesOf,
  proxiesOf,
  type Workload,
  type WorkloadHost,
  type WorkloadKind,
} from './workload.ts';

const USER = 'worker';
const LETTERS = 'abcdefghijklmnopqrstuvwxyz';
const PACE_MS = 60;
const CALL_TIMEOUT_MS = 1000;
const CONNECT_TIMEOUT_MS = 500;
/**
 * How many turns a round listens for forbidden data, and after how many a stuck round is abandoned.
 */
const TURNS = { listening: 3, max: 40 };
/** Written after the server has refused the user. */
const LATE = 'late';

const nameOf = (round: number): string => `{acl}${LETTERS[round]}`;

/** Rights are only ever revoked: those of the rounds before this one. */
function rulesOf(round: number): string {
  const pattern = `{acl}[${LETTERS[round]}-z]`;
  return `on nopass +@all ~${pattern} resetchannels &${pattern}`;
}

const shownUser = z.object({ user: z.object({ revision: z.int() }) });

export const aclChanges: WorkloadKind = {
  settings: () => ({}),
  memoryBytes: 0,
  draw: (scenario, draws) => (draws.chance([1, 10]) ? scenario : undefined),
  create: (host) => new AclChanges(host),
};

class AclChanges implements Workload {
  readonly #host: WorkloadHost;
  /** The first round whose rights the user is to have, and the one that the leader has confirmed. */
  #wanted = 0;
  #confirmed = -1;

  constructor(host: WorkloadHost) {
    this.#host = host;
  }

  run(runtime: Runtime): void {
    const { scenario, account } = this.#host;
    const addresses = metaAddresses(scenario);
    const admin = new RpcClient(runtime, { addresses, connectTimeoutMs: CONNECT_TIMEOUT_MS });
    const owner = new TenantConnection(runtime, { login: account.name, hosts: nodesOf(scenario) });
    let isUpdating = false;
    let round: Round | undefined;
    duringFaults(this.#host, runtime, PACE_MS, () => {
      if (!isUpdating && this.#confirmed < this.#wanted) {
        isUpdating = true;
        this.#update(admin, () => (isUpdating = false));
      }
      if (!owner.connect() || this.#confirmed < 0) return;
      if (round?.turn() === true || owner.isBusy || this.#wanted === LETTERS.length - 1) return;
      round?.close();
      round = undefined;
      // The owner is redirected until it is at the primary.
      const number = this.#wanted;
      owner.send([['DEL', nameOf(number)]], ([reply]) => {
        if (isError(reply)) return;
        const proxy = number % 2 === 1 ? proxiesOf(scenario).at(0) : undefined;
        const revoke = (): void => void (this.#wanted = number + 1);
        const place = { name: nameOf(number), server: proxy ?? owner.host };
        round = new Round(this.#host, runtime, { ...place, owner, revoke });
      });
    });
  }

  /** Conditional on the revision, so that a delayed update cannot grant anything again. */
  #update(admin: RpcClient, done: () => void): void {
    const wanted = this.#wanted;
    const user = { tenant: this.#host.account.name, name: USER };
    admin.call('user.show', user, CALL_TIMEOUT_MS, (shown) => {
      const [method, change] = shown.ok
        ? ['user.update', { rules: rulesOf(wanted), ifRevision: revisionIn(shown.body) }]
        : ['user.create', { rules: rulesOf(wanted) }];
      admin.call(method, { ...user, ...change }, CALL_TIMEOUT_MS, ({ ok }) => {
        if (ok) this.#confirmed = wanted;
        done();
      });
    });
  }
}

const revisionIn = (body: unknown): number => shownUser.parse(body).user.revision;

interface RoundOptions {
  /** Of the channel and of the list. */
  readonly name: string;
  readonly server: string;
  readonly owner: TenantConnection;
  readonly revoke: () => void;
}

class Round {
  readonly #host: WorkloadHost;
  readonly #options: RoundOptions;
  readonly #subscriber: TenantConnection;
  readonly #blocked: TenantConnection;
  /** One for each server that is not yet known to have the new rules. */
  readonly #probes: Set<TenantConnection>;
  #phase: 'connecting' | 'allowed' | 'revoking' | 'revoked' = 'connecting';
  #turnsLeft = TURNS.max;

  constructor(host: WorkloadHost, runtime: Runtime, options: RoundOptions) {
    this.#host = host;
    this.#options = options;
    const user = { login: `${host.account.name}:${USER}`, hosts: [options.server] };
    const onMessage = ([, , word]: readonly Plain[]): void => this.#received('a message', word);
    this.#subscriber = new TenantConnection(runtime, { ...user, onMessage });
    this.#blocked = new TenantConnection(runtime, user);
    const isRunning = (node: string): boolean =>
      host.simulation.processNamed(node)?.status !== 'down';
    const behind = isProxy(options.server) ? nodesOf(host.scenario).filter(isRunning) : [];
    const probeOf = (server: string): TenantConnection =>
      new TenantConnection(runtime, { ...user, hosts: [server], onMessage: () => {} });
    this.#probes = new Set([options.server, ...behind].map(probeOf));
  }

  /** @returns false once the round is over */
  turn(): boolean {
    const { name, owner } = this.#options;
    if (this.#phase === 'connecting') this.#listen();
    else if (this.#phase === 'allowed') owner.send([['PUBLISH', name, 'early']]);
    else if (this.#phase === 'revoking') for (const probe of this.#probes) this.#ask(probe);
    this.#turnsLeft -= 1;
    return this.#turnsLeft > 0;
  }

  close(): void {
    for (const connection of [this.#subscriber, this.#blocked, ...this.#probes]) connection.close();
  }

  #listen(): void {
    const { name } = this.#options;
    const connected = [this.#subscriber, this.#blocked].map((each) => each.connect());
    if (connected.includes(false)) return;
    this.#phase = 'allowed';
    this.#subscriber.send([['SUBSCRIBE', name]]);
    this.#blocked.send([['BLPOP', name, '0']], ([reply]) => {
      if (isList(reply)) this.#received('an element', reply[1]);
      this.#host.simulation.sometimes(
        isError(reply, 'NOPERM'),
        'cluster: a blocked client loses its permission',
      );
    });
  }

  #ask(probe: TenantConnection): void {
    const { name, owner } = this.#options;
    if (!probe.connect() || probe.isBusy) return;
    // A proxy answers these itself.
    probe.send(
      [
        ['SUBSCRIBE', name],
        ['UNSUBSCRIBE', name],
      ],
      ([reply]) => {
        if (!isError(reply, 'NOPERM')) return;
        probe.close();
        this.#probes.delete(probe);
        if (this.#probes.size > 0) return;
        this.#phase = 'revoked';
        this.#turnsLeft = TURNS.listening;
        owner.send([
          ['PUBLISH', name, LATE],
          ['RPUSH', name, LATE],
        ]);
      },
    );
  }

  #received(what: string, word: Plain): void {
    const { name, server, revoke } = this.#options;
    if (word === LATE) {
      const sentence = `${server} gives user ${USER} ${what} of ${name} after it has revoked the permission`;
      throw new OracleViolation('revoked-rights', sentence);
    }
    if (this.#phase !== 'allowed') return;
    this.#phase = 'revoking';
    revoke();
  }
}
