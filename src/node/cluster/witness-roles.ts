/** A node's two roles while there is no leader: it is a witness for others, and asks its own. */
import { isOwnBootId, type NodeFacts, type Push } from '../../model/index.ts';
import { invariant, type Runtime } from '../../base/runtime/index.ts';
import { Promises, Witness, WITNESS_RULES } from '../witness/index.ts';
import type { ClusterHost } from './cluster-host.ts';
import type { ClusterOptions } from './cluster-options.ts';

interface LeasedCluster {
  readonly options: ClusterOptions;
  readonly bootId: string | undefined;
  clockUs(): number;
  extendLease(untilUs: number): void;
}

export class WitnessRoles {
  readonly witness: Witness;
  /** Undefined for a proxy, which holds no shards and so needs no promises. */
  promises: Promises | undefined;
  readonly #cluster: LeasedCluster;
  readonly #node: Pick<ClusterHost, 'proxyHook'>;
  #hasWitnesses = false;

  constructor(cluster: LeasedCluster, node: Pick<ClusterHost, 'proxyHook' | 'runtime'>) {
    this.#cluster = cluster;
    this.#node = node;
    this.witness = new Witness(node.runtime, cluster.options.witnessRules ?? WITNESS_RULES);
  }

  /** @param runtime with the lease's clock */
  joined(runtime: Runtime, self: NodeFacts): void {
    if (this.#node.proxyHook !== undefined) return;
    const cluster = this.#cluster;
    this.promises = new Promises({
      runtime,
      rules: cluster.options.witnessRules ?? WITNESS_RULES,
      self,
      onPromised: (untilUs) => cluster.extendLease(untilUs),
    });
  }

  mapChanged(push: Push<'map'>): void {
    this.#hasWitnesses = (push.witnesses?.members.length ?? 0) > 0;
    this.promises?.mapChanged(push);
  }

  /** Renews the lease without the leader. */
  renew(leaseMs: number): void {
    const cluster = this.#cluster;
    const isProxy = this.#node.proxyHook !== undefined;
    invariant(isProxy || this.promises !== undefined, 'a node renews its lease without promises');
    if (this.promises !== undefined) this.promises.ask(leaseMs);
    else if (this.#hasWitnesses) cluster.extendLease(cluster.clockUs() + leaseMs * 1000);
  }

  promise(witnessBootId: string, bootId: string, mapEpoch: number, leaseMs: number): boolean {
    const isMeant = isOwnBootId(witnessBootId, this.#cluster.bootId);
    return isMeant && this.witness.promise(bootId, mapEpoch, leaseMs);
  }
}
