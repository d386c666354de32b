/**
 * The control plane in the simulator: real meta peers (Raft, store and controller), nodes that run
 * the real membership code without a cache, RPC clients and watchers.
 *
 * Its oracles check that no two nodes hold a lease as primary of one shard, that the store and the
 * tenant API are linearizable, and that watches miss nothing. The same world also runs on a
 * simulated etcd or ZooKeeper.
 *
 * Start with `promises.ts` (the invariants), `scenario.ts` and `world.ts`.
 */
export {
  controlPlaneWorld,
  controlPlaneWorldWith,
  externalStoreWorld,
  type ControlBugs,
} from './world.ts';
