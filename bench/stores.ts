/**
 * Cluster checks and failover time on each metadata store: embedded, etcd, ZooKeeper and Consul.
 *
 *     npm run bench -- stores [--store embedded|etcd|zookeeper|consul] [--kills 20] [--leader-kills 5]
 *
 * Without `--store`, all three, one after the other. The stores have three members, with the settings that
 * their packages bring. Fails where something is not as it must be.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { Cluster } from 'ioredis';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import {
  MetadataStoreServers,
  storeIsMissing,
  type StoreKind,
} from '../test/harness/metadata-stores.ts';
import { bringBack, killPrimaries, percentile } from './support/killed-primaries.ts';
import { describeMachine } from './support/redis-servers.ts';

const PLACES = ['embedded', 'etcd', 'zookeeper', 'consul'] as const;
type Place = (typeof PLACES)[number];

const { values: flags } = parseArgs({
  options: {
    store: { type: 'string' },
    kills: { type: 'string', default: '20' },
    'leader-kills': { type: 'string', default: '5' },
  },
});
const places = PLACES.filter((place) => flags.store === undefined || flags.store === place);
const [kills, leaderKills] = [Number(flags.kills), Number(flags['leader-kills'])];
if (places.length === 0 || !(kills > 0 && leaderKills > 0)) {
  console.error(`usage: npm run bench -- stores [--store ${PLACES.join('|')}] [--kills N]`);
  process.exit(2);
}

const KEYS = Array.from({ length: 500 }, (_, index) => `kept:${index}`);

class WholeTest {
  readonly #cluster: ClusterProcesses;

  constructor(cluster: ClusterProcesses) {
    this.#cluster = cluster;
  }

  /** Each node in its turn. */
  async failovers(count: number, withLeader: boolean): Promise<readonly number[]> {
    const cluster = this.#cluster;
    const times: number[] = [];
    for (let kill = 0; kill < count; kill++) {
      const victim = cluster.nodes[kill % cluster.nodes.length];
      const leaders = withLeader ? [await cluster.leader()] : [];
      times.push(Math.max(...(await killPrimaries(cluster, [victim], leaders))));
      await bringBack(cluster, [victim, ...leaders]);
    }
    return times;
  }

  /** Every key is there while its shards go from node to node. */
  async moves(): Promise<void> {
    const [{ name }] = this.#cluster.nodes;
    await this.#store();
    await this.#run('node', 'drain', name, '--wait');
    await this.#keeps();
    await this.#run('node', 'undrain', name);
    await this.#run('rebalance', '--wait', '--yes');
    await this.#run('failover', '3', '--wait');
    await this.#keeps();
  }

  async tenants(): Promise<void> {
    const { secret } = await this.#cluster.ask('tenant.create', { name: 'shop' });
    const client = this.#client(secret ?? '', 'shop');
    await client.set('basket', 'full');
    assert.equal(await client.get('basket'), 'full');
    client.disconnect();
  }

  /** What was decided outlives all processes. */
  async restartOfAll(): Promise<void> {
    const { metas, nodes } = this.#cluster;
    const all = [...metas, ...nodes];
    await Promise.all(all.map(async (part) => this.#cluster.kill(part)));
    await Promise.all(all.map(async (part) => this.#cluster.start(part)));
    await this.#cluster.untilHealthy();
    const { tenants } = await this.#cluster.ask('tenant.list', {});
    assert.ok(tenants.some(({ name }) => name === 'shop'));
    await this.#store();
    await this.#keeps();
  }

  /** The longest time for which a write waited while the metadata moved, in milliseconds. */
  async migration(to: string): Promise<number> {
    await this.#store();
    const client = this.#client();
    let isOver = false;
    let longestMs = 0;
    const writing = (async () => {
      for (let number = 0; !isOver; number++) {
        const begunAtMs = performance.now();
        await client.set(KEYS[number % KEYS.length], 'there');
        longestMs = Math.max(longestMs, performance.now() - begunAtMs);
      }
    })();
    await this.#run('meta', 'migrate', '--to', to, '--yes');
    await this.#cluster.untilHealthy();
    isOver = true;
    await writing;
    client.disconnect();
    await this.#keeps();
    return longestMs;
  }

  async #run(...command: readonly string[]): Promise<void> {
    const { code, output } = await this.#cluster.cachectl(...command);
    assert.equal(code, 0, `${command.join(' ')}: ${output}`);
  }

  #client(password?: string, username?: string): Cluster {
    const seeds = this.#cluster.nodes.map(({ port }) => ({ host: '127.0.0.1', port }));
    return new Cluster(seeds, { redisOptions: { password, username } });
  }

  async #store(): Promise<void> {
    const client = this.#client();
    await Promise.all(KEYS.map(async (key) => client.set(key, 'there')));
    client.disconnect();
  }

  async #keeps(): Promise<void> {
    const client = this.#client();
    const found = await Promise.all(KEYS.map(async (key) => client.get(key)));
    client.disconnect();
    assert.deepEqual(
      KEYS.filter((_, index) => found[index] !== 'there'),
      [],
    );
  }
}

async function tryOn(place: Place): Promise<readonly (string | number)[]> {
  const servers = place === 'embedded' ? undefined : await serversOf(place);
  await using cluster = await ClusterProcesses.start({
    nodes: 4,
    replicas: 1,
    nodeFlags: ['--memory', '64mb'],
    store: servers?.url,
  });
  const test = new WholeTest(cluster);
  const step = async <T>(what: string, run: () => Promise<T>): Promise<T> => {
    const begunAtMs = performance.now();
    const result = await run();
    const seconds = ((performance.now() - begunAtMs) / 1000).toFixed(1);
    process.stderr.write(`${place}: ${what}: as it must be, after ${seconds} s\n`);
    return result;
  };
  try {
    await step('moves', () => test.moves());
    await step('tenants', () => test.tenants());
    await step('restart of all', () => test.restartOfAll());
    const one = await step('failovers', () => test.failovers(kills, false));
    const two = await step('failovers without a leader', () => test.failovers(leaderKills, true));
    const cells = [place, ...[0.5, 0.9, 1].map((share) => percentile(one, share))];
    cells.push(percentile(two, 0.5), percentile(two, 1));
    if (servers === undefined) return [...cells, '', ''];
    const back = await step('move of the metadata to the peers', () => test.migration('embedded'));
    const there = await step('and back', () => test.migration(`${servers.url}-again`));
    return [...cells, Math.round(back), Math.round(there)];
  } finally {
    await servers?.[Symbol.asyncDispose]();
  }
}

async function serversOf(kind: StoreKind): Promise<MetadataStoreServers> {
  if (storeIsMissing(kind)) process.exit(1);
  return MetadataStoreServers.start(kind, { isAsShipped: true });
}

const rows: Array<readonly (string | number)[]> = [];
for (const place of places) rows.push(await tryOn(place));
console.log(`${describeMachine()}\n`);
console.log(
  'Milliseconds from kill -9 of a node to writes on all of its slots; the same where the meta leader is ' +
    'killed with it; and the longest that a write waits while the metadata move.\n',
);
console.log('| metadata | p50 | p90 | max | with leader, p50 | max | move to peers | move back |');
console.log('| --- | --: | --: | --: | --: | --: | --: | --: |');
for (const cells of rows) console.log(`| ${cells.join(' | ')} |`);
