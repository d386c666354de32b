/** Connects simulated meta peers to a simulated external store. */
import {
  connectStore,
  type ExternalKeeping,
  type ExternalRules,
} from '../../../meta/external/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import { EtcdData, ETCD_PORT, runEtcdMember } from '../etcd/index.ts';
import { runZooKeeperMember, ZooKeeperData, ZOOKEEPER_PORT } from '../zookeeper/index.ts';
import { STORE_MEMBERS, type ControlOptions } from './scenario.ts';

const PACE = { delayMsMax: 4 };

/** An etcd or a ZooKeeper with three members. */
export class SimulatedStore {
  readonly #kind: 'etcd' | 'zookeeper';
  readonly #etcd = new EtcdData();
  readonly #zooKeeper = new ZooKeeperData();

  /** @param seed even seeds get etcd, and odd ones ZooKeeper */
  constructor(seed: number) {
    this.#kind = seed % 2 === 0 ? 'etcd' : 'zookeeper';
  }

  runMember(runtime: Runtime, host: string): void {
    if (this.#kind === 'etcd') runEtcdMember(runtime, host, this.#etcd, PACE);
    else runZooKeeperMember(runtime, host, this.#zooKeeper, PACE);
  }

  keeping(
    runtime: Runtime,
    { snapshotEveryEntries }: ControlOptions,
    rules: Partial<ExternalRules> = {},
  ): ExternalKeeping {
    const port = this.#kind === 'etcd' ? ETCD_PORT : ZOOKEEPER_PORT;
    const members = STORE_MEMBERS.map((host) => ({ host, port }));
    const address = { kind: this.#kind, members, prefix: 'sim', user: undefined };
    const store = connectStore(runtime, address);
    return { store, snapshotRecords: snapshotEveryEntries, rules };
  }
}
