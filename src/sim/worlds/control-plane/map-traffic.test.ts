/** Nodes receive the full map once, regardless of leader changes, and then only deltas. */
import { expect, test } from 'vitest';
import {
  changeShards,
  METADATA_KEYS,
  nodeIdOfName,
  nodesDigest,
  PUSHES,
} from '../../../model/index.ts';
import { MetaWorld } from '../../../../test/harness/simulated/meta.ts';
import { put } from '../../../meta/store/test-support.ts';
import { LEASE_RULES } from '../../../node/cluster/lease.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { SimNode } from './node.ts';

const NODES = ['a', 'b', 'c', 'd'];
const SHARDS = 2000;
/** A lower bound on the size of the map: each shard takes more than 100 bytes. */
const MAP_BYTES = SHARDS * 100;

class MapWorld extends MetaWorld {
  readonly nodes = new Map<SimProcess, SimNode>();

  constructor() {
    super({ options: { shardCount: SHARDS, initialNodes: NODES.length } });
    const addresses = this.processes.map(({ name: host }) => ({ host, port: 7500 }));
    for (const name of NODES) {
      const process = this.add(name, (runtime) => {
        const options = { rules: LEASE_RULES, onFrozen: () => {} };
        this.nodes.set(process, new SimNode(process, runtime, addresses, options));
      });
    }
    this.untilAllKnow();
  }

  untilAllKnow(): void {
    this.until('all nodes have the map, and a lease', () => {
      const { epoch } = this.leader.state.map;
      return (
        epoch > 0 &&
        [...this.nodes.values()].every((node) => node.hasLease && node.mapEpoch === epoch)
      );
    });
  }

  get sentBytes(): number {
    const { network } = this.simulation;
    const links = this.processes.flatMap((peer) =>
      [...this.nodes.keys()].map((node) => network.link(peer, node).bytes),
    );
    return links.reduce((sum, bytes) => sum + bytes, 0);
  }
}

test('a node receives the full map only once, even after a leader change', () => {
  const world = new MapWorld();
  expect(world.sentBytes).toBeGreaterThan(NODES.length * MAP_BYTES);
  const before = world.sentBytes;
  const { leader } = world;
  world.processOf(leader).kill();
  world.until('another peer leads', () => world.leader !== leader);
  world.untilAllKnow();
  // Wait for batched node updates to be sent.
  world.run(2000);
  expect(world.sentBytes - before).toBeLessThan(MAP_BYTES);
});

test('a node receives only a delta, even after a long time without changes', () => {
  const world = new MapWorld();
  world.run(4000);
  const before = world.sentBytes;
  const { map } = world.leader.state;
  const { epoch, shards } = changeShards(map, [{ id: map.shards[0].id, replicas: [] }]);
  const changes = [
    put(METADATA_KEYS.epoch, epoch),
    put(METADATA_KEYS.shard(shards[0].id), shards[0]),
  ];
  expect(world.commit({ compares: [], changes }).kind).toBe('committed');
  world.untilAllKnow();
  expect(world.sentBytes - before).toBeLessThan(MAP_BYTES);
});

test("the digest of a map's nodes does not depend on the order of nodes or fields", () => {
  const nodes = NODES.map((name) => ({
    ...{ id: nodeIdOfName(name), name, host: name, port: 1, replicationPort: 2, zone: 'z' },
    ...{
      machine: name,
      weight: 1,
      memoryBytes: 1,
      bootId: '0'.repeat(16),
      version: '0',
      state: 'up',
    },
  }));
  const parse = (given: readonly object[]) =>
    PUSHES.map.parse({ map: { epoch: 1, shards: [] }, nodes: given });
  const turned = nodes.map((node) => Object.fromEntries(Object.entries(node).toReversed()));
  const digest = nodesDigest(parse(nodes));
  expect(nodesDigest(parse(turned.toReversed()))).toBe(digest);
  expect(nodesDigest(parse(nodes.map((node) => ({ ...node, host: 'elsewhere' }))))).not.toBe(
    digest,
  );
  expect(nodesDigest({ ...parse(nodes), replicas: 1 })).not.toBe(digest);
});
