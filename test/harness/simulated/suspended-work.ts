/** A simulated cluster with two tenants, in which scripts and transactions take time. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import type { Runtime } from '../../../src/base/runtime/index.ts';
import { METADATA_KEYS } from '../../../src/model/index.ts';
import { CacheNode, type NodeOptions } from '../../../src/node/index.ts';
import { digestShards, shardsBySlot } from '../../../src/node/replication/index.ts';
import { SCRIPT_STEPS_A_MS, withScriptTime } from '../../../src/sim/kernel/script-time.ts';
import { expectStarted, PROCESS_FACTS } from '../../../src/sim/worlds/cluster/parts.ts';
import { createTenants, type Account } from '../../../src/sim/worlds/cluster/tenants.ts';
import type { SimClient as Client } from './client.ts';
import { ScriptedCluster } from './cluster.ts';

export type Request = readonly string[];

export const [FIRST, SECOND] = ['{t}first', '{t}second'];
export const TENANTS = ['slow', 'other'] as const;
/** A few time slices. A simulated slice lasts 10 ms, until the script next reads the clock. */
export const WAIT_MS_MAX = 50;

export const spin = (ms: number): string => `for _ = 1, ${ms * SCRIPT_STEPS_A_MS} do end`;
export const evalOf = (script: string): Request => ['EVAL', script, '2', FIRST, SECOND];
export const incr = (key: number): string => `redis.call('INCR', KEYS[${key}])`;

/** Each increments both keys, with `ms` in between. */
export const WORK = {
  script: (ms: number) => [
    evalOf(`${incr(1)} pcall(function() ${spin(ms)} end) return ${incr(2)}`),
  ],
  transaction: (ms: number) => [
    ['MULTI'],
    ['INCR', FIRST],
    evalOf(spin(ms)),
    ['INCR', SECOND],
    ['EXEC'],
  ],
} satisfies Record<string, (ms: number) => Request[]>;

export const withMemory = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: { ...options.settings, memoryBytes: 16 * 1024 ** 2 },
});

export const isApplying = ({ cluster }: CacheNode): boolean =>
  [...(cluster?.replication.shards ?? [])].some((held) => held.isHalfApplied());

const NUMBERS_RESERVED = TENANTS.length + 1;

/** Otherwise a new namespace would get a tenant's number, and nodes would not know a deleted one as such. */
function reserveNumbers(cluster: ScriptedCluster): void {
  const key = METADATA_KEYS.counters;
  cluster.atLeader(({ state, store }) => {
    const counters = { ...state.counters, tenant: NUMBERS_RESERVED, namespace: NUMBERS_RESERVED };
    const changes = [{ kind: 'put', key, value: JSON.stringify(counters) } as const];
    store.commit({ compares: [state.unchanged(key)], changes }, 2000, () => {});
  });
  cluster.until(() => cluster.leadingPeer.state.counters.namespace === NUMBERS_RESERVED);
}

export class World {
  readonly cluster: ScriptedCluster;
  readonly primary: string;

  /**
   * @param clockReadUs if given, all commands of a transaction or script take time too
   * @param tenant applies to both tenants
   * @param adapt changes each node's runtime
   */
  constructor(
    change = (options: NodeOptions) => options,
    clockReadUs?: number,
    tenant: Partial<Pick<Account, 'slot' | 'settings'>> = {},
    adapt = (runtime: Runtime) => runtime,
  ) {
    const cluster = new ScriptedCluster({
      metaPeers: ['m1'],
      runNode: (process, runtime, options) => {
        let isInScript = (): boolean => false;
        const own = withScriptTime(adapt(runtime), process, () => isInScript(), clockReadUs);
        const node = new CacheNode(own, change(options), () => ({
          ...PROCESS_FACTS,
          userCpuUs: runtime.processor.usedUs(),
        }));
        isInScript = () =>
          clockReadUs === undefined
            ? node.scripts.isRunning
            : node.atomic.isRunning || node.atomic.block?.hasDeferred === true || isApplying(node);
        node.start(expectStarted);
        return node;
      },
    });
    const accounts = TENANTS.map(
      (name, at) =>
        ({ name, number: at + 1, promised: 'default', settings: {}, ...tenant }) as const,
    );
    cluster.atLeader((peer) => createTenants(peer, accounts));
    cluster.run(100);
    reserveNumbers(cluster);
    cluster.run(200);
    this.cluster = cluster;
    this.primary = cluster.nodeOf(FIRST);
  }

  node(name = this.primary): CacheNode {
    return this.cluster.nodes.get(name) ?? assert.fail();
  }

  connect(tenant: (typeof TENANTS)[number], host = this.primary): Client {
    const client = this.cluster.connect(host);
    this.ask(client, ['AUTH', tenant, 'any']);
    return client;
  }

  /** Returns the last reply. */
  ask(client: Client, ...requests: Request[]): string {
    client.send(...requests);
    this.cluster.until(() => client.replies.length >= requests.length);
    return client.replies.splice(0).at(-1) ?? '';
  }

  /** Starts work of the tenant `slow`, and returns its client once it has been suspended. */
  begin(requests: readonly Request[], client = this.connect('slow')): Client {
    const { atomic } = this.node();
    client.send(...requests);
    this.cluster.until(() => this.node().atomic !== atomic);
    return client;
  }

  untilEnd(): void {
    this.cluster.until(() => !this.node().suspensions.isUsed);
    this.cluster.run(50);
  }

  /** The shard's data on a node, if that is complete. */
  #copyOn(name: string) {
    const { engine, cluster = assert.fail() } = this.node(name);
    const { replication, tenants } = cluster;
    const held = replication.held(this.cluster.shardOf(FIRST).id);
    if (held?.isWhole !== true || this.cluster.process(name).status === 'down') return undefined;
    const domain = tenants.numbered(1) ?? assert.fail();
    const has = (key: string) => engine.findCopy(domain, Buffer.from(key), 0, key.length) !== 0;
    const spaces = {
      engine,
      all: () => tenants.domains(),
      numbered: tenants.numbered.bind(tenants),
      numberOf: tenants.numberOf.bind(tenants),
    };
    // Within a long frame a replica serves no reads, and reports no position until it has the rest.
    const isHalf = held.role !== 'primary' && !held.isHalfApplied() && has(FIRST) !== has(SECOND);
    return { isHalf, digest: () => digestShards(spaces, shardsBySlot([held])) };
  }

  /** Reads both keys through the proxy for a while, and returns where partial work was visible. */
  watch(ms: number): string[] {
    const halves = new Set<string>();
    const reader = this.connect('slow', 'x1');
    for (let at = 0; at < ms; at += 50) {
      reader.send(['MGET', FIRST, SECOND]);
      this.cluster.run(50);
      for (const name of ['n1', 'n2', 'n3']) if (this.#copyOn(name)?.isHalf) halves.add('replica');
    }
    if (reader.replies.some((reply) => /^(1,other|other,1)$/.test(reply))) halves.add('client');
    return [...halves];
  }

  /** Waits until the shard has a replica that is at its primary's position. */
  untilReplicated(): void {
    const { cluster } = this;
    const heldBy = (role: 'primary' | 'replica') =>
      this.node(cluster.nodeOf(FIRST, role)).cluster?.replication.held(cluster.shardOf(FIRST).id);
    cluster.until(() => {
      if (cluster.shardOf(FIRST).replicas.length === 0) return false;
      const [primary, replica] = [heldBy('primary'), heldBy('replica')];
      const isWhole = replica?.isWhole === true && !replica.isHalfApplied();
      return isWhole && isDeepStrictEqual(replica.position, primary?.position);
    });
  }

  expectReplicated(): void {
    const [primary, replica] = (['primary', 'replica'] as const).map((role) =>
      this.#copyOn(this.cluster.nodeOf(FIRST, role))?.digest(),
    );
    expect(replica).toEqual(primary ?? assert.fail());
  }

  /** Forces a full sync of the replica by overflowing the backlog. */
  forceFullSync(): void {
    const heal = this.cluster.cutOff(this.primary, [this.cluster.nodeOf(FIRST, 'replica')]);
    const write = ['SET', '{t}large', 'x'.repeat(400_000)];
    this.ask(this.connect('other'), ...Array.from({ length: 12 }, () => write));
    heal();
  }
}
