/** Stores a scenario's tenants and namespaces in the cluster, before its clients start. */
import { DEFAULT_NAMESPACE, METADATA_KEYS } from '../../../model/index.ts';
import type { KeyChange } from '../../../meta/index.ts';
import type { NodeParts } from '../../../node/index.ts';
import { tenantRecords } from '../../worlds/cluster/tenants.ts';
import type { ClusterSubject } from '../../worlds/cluster/world.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { Cast } from './cast.ts';
import type { Proxies } from './proxies.ts';

const TICK_US = 50_000;
const COMMIT_TIMEOUT_MS = 2000;

export class Provision {
  /** Whether all nodes and proxies know the tenants and namespaces. */
  isDone = false;
  readonly #simulation: Simulation;
  readonly #cast: Cast;
  readonly #cluster: ClusterSubject;
  readonly #proxies: Proxies;
  #state: 'missing' | 'committing' | 'stored' = 'missing';

  constructor(simulation: Simulation, cast: Cast, cluster: ClusterSubject, proxies: Proxies) {
    this.#simulation = simulation;
    this.#cast = cast;
    this.#cluster = cluster;
    this.#proxies = proxies;
  }

  start(): void {
    this.#simulation.schedule(TICK_US, 'provision', () => {
      if (this.#state === 'missing') this.#commit();
      else if (this.#state === 'stored') this.isDone = this.#isKnownEverywhere();
      if (!this.isDone) this.start();
    });
  }

  #commit(): void {
    const process = this.#cluster.leader();
    const peer = this.#cluster.leadingPeer();
    const settings = peer?.state.settings;
    if (process === undefined || peer === undefined || settings === undefined) return;
    const { tenants, namespaces } = this.#cast;
    const changes = [
      ...tenants.flatMap((account) => tenantRecords(account, settings)),
      ...namespaces.map((namespace): KeyChange => {
        const key = METADATA_KEYS.namespace(namespace.tenant, namespace.name);
        const value = JSON.stringify({ ...namespace, createdAtMs: settings.createdAtMs });
        return { kind: 'put', key, value };
      }),
    ];
    this.#state = changes.length === 0 ? 'stored' : 'committing';
    if (changes.length === 0) return;
    process.enter(process.life, 'provision', () =>
      peer.store.commit({ compares: [], changes }, COMMIT_TIMEOUT_MS, (outcome) => {
        this.#state = outcome.kind === 'committed' ? 'stored' : 'missing';
      }),
    );
  }

  #isKnownEverywhere(): boolean {
    const { tenants, namespaces } = this.#cast;
    const knows = ({ cluster }: Pick<NodeParts, 'cluster'>): boolean =>
      tenants.every(({ name }) => cluster?.tenants.find(name, DEFAULT_NAMESPACE) !== undefined) &&
      namespaces.every(({ tenant, name }) => cluster?.tenants.find(tenant, name) !== undefined);
    const all = [...this.#cluster.nodes.values(), ...this.#proxies.running.values()];
    return this.#proxies.areReady && all.every(knows);
  }
}
