/**
 * The numbered databases of `SELECT`. Each is an engine domain, created on first use. A standalone
 * node has one set of them; in a cluster each namespace has its own.
 */
import type { Domain, Engine } from '../../engine/index.ts';
import type { NamespaceState, Tenants } from '../tenants/tenants.ts';
import type { Session } from '../connection/session.ts';
import type { NodeSettings } from '../settings.ts';
import { ERRORS } from './errors.ts';

export const DATABASES_DEFAULT = 16;

export interface DatabasesHost {
  readonly engine: Engine;
  readonly settings: Pick<NodeSettings, 'policy'>;
  readonly options: { readonly databases?: number };
  /** Database 0. */
  defaultDomain: Domain;
  /** Undefined: the node is standalone. */
  readonly cluster: { readonly tenants: Tenants } | undefined;
}

export class Databases {
  readonly count: number;
  readonly #node: DatabasesHost;
  /** The databases of a standalone node. */
  readonly #own: Map<number, Domain>;
  /** By set of databases. */
  readonly #losses = new WeakMap<object, number>();

  constructor(node: DatabasesHost) {
    this.#node = node;
    this.count = node.options.databases ?? DATABASES_DEFAULT;
    this.#own = new Map([[0, node.defaultDomain]]);
  }

  /** The databases that exist in the client's namespace, by number. */
  of({ namespace }: Pick<Session, 'namespace'>): ReadonlyMap<number, Domain> {
    return namespace?.databases ?? this.#own;
  }

  /** The databases of the tenant `default`, or of a standalone node. */
  get default(): ReadonlyMap<number, Domain> {
    return this.of({ namespace: this.#node.cluster?.tenants.default });
  }

  /** Counts an event after which a missing key need not have been deleted, such as a flush. */
  countLoss(databases: ReadonlyMap<number, Domain>): void {
    this.#losses.set(databases, (this.#losses.get(databases) ?? 0) + 1);
  }

  lossesOf(session: Pick<Session, 'namespace'>): number {
    return this.#losses.get(this.of(session)) ?? 0;
  }

  /** Undefined on a standalone node. */
  namespaceOf(domain: Domain): NamespaceState | undefined {
    return this.#node.cluster?.tenants.namespaceOf(domain);
  }

  numberOf(domain: Domain): number {
    const { cluster } = this.#node;
    if (cluster !== undefined) return cluster.tenants.databaseNumberOf(domain);
    if (this.#own.get(domain.id) === domain) return domain.id;
    return [...this.#own].find(([, own]) => own === domain)?.[0] ?? domain.id;
  }

  /** Exchanges the numbers of two databases of a standalone node. */
  swap(one: Domain, other: Domain): void {
    const [first, second] = [this.numberOf(one), this.numberOf(other)];
    this.#own.set(first, other).set(second, one);
    this.countLoss(this.#own);
    this.#node.defaultDomain = this.#own.get(0) ?? this.#node.defaultDomain;
  }

  /** The client's database with this number, or an error reply. */
  find({ namespace }: Pick<Session, 'namespace'>, number: number): Domain | string {
    if (number < 0 || number >= this.count) return ERRORS.noDatabase;
    const { cluster } = this.#node;
    const domain =
      cluster === undefined || namespace === undefined
        ? this.#open(number)
        : cluster.tenants.databaseOf(namespace, number);
    return domain ?? 'ERR this node can hold no more databases';
  }

  #open(number: number): Domain {
    let domain = this.#own.get(number);
    if (domain === undefined) {
      const { engine, settings, defaultDomain } = this.#node;
      domain = engine.addDomain(number, settings.policy, defaultDomain.account);
      this.#own.set(number, domain);
    }
    return domain;
  }
}
