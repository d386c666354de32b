/** Common misconfigurations, and some correct configurations. */
import { describe, expect, test } from 'vitest';
import type { Raw } from '../scenario-source.ts';
import { DRILL_NAMES, type DrillName } from '../service/drill-fields.ts';
import { overlay } from '../service/service-file.ts';
import { verdictOf } from './rows.ts';
import { drill, fileOf, shop } from './test-support.ts';

const SLOW = { timeout: 600_000 };
const proxied = { shop: { ...shop, via: 'proxies' } };
const on = (zone: string, machine: string) => ({ zone, machine });

interface Bad {
  readonly mistake: string;
  readonly fields: Raw;
  readonly failure: DrillName;
  readonly reason: RegExp;
  readonly remedy: RegExp;
  readonly warning?: RegExp;
}

const BAD: readonly Bad[] = [
  {
    mistake: 'a rate quota below the demand',
    fields: { tenants: { shop: { maxQps: 10 } } },
    failure: 'steady-state',
    reason: /\d\d% of calls rejected by max-qps \(limit 1%; its traffic exceeds max-qps/,
    remedy: /^max-qps: 75$/,
  },
  {
    mistake: 'one proxy @all',
    fields: { cluster: { proxies: 1 }, traffic: proxied },
    failure: 'proxy-dies',
    reason: /100% of reads and 100% of writes fail for over/,
    remedy: /^a second proxy in another zone$/,
    warning: /the traffic of shop depends on one proxy/,
  },
  {
    mistake: 'a proxy for each tenant @all',
    fields: {
      cluster: {
        proxies: 2,
        placement: { x1: { namespace: 'blog/default' }, x2: { namespace: 'shop/default' } },
      },
      traffic: proxied,
    },
    failure: 'proxy-dies',
    reason: /100% of reads and 100% of writes fail for over/,
    remedy: /^a second proxy in another zone$/,
    warning: /shop depends on one proxy, since no other has --namespace shop\/default/,
  },
  {
    mistake: 'asynchronous writes of which none may be lost @all',
    fields: { drill: { lostWrites: 0 } },
    failure: 'node-cut-off',
    reason: /\d+ acknowledged writes lost/,
    remedy: /ack: quorum/,
  },
  {
    mistake: 'no replicas @all',
    fields: { cluster: { replicas: 0 } },
    failure: 'node-dies',
    reason: /\d+ acknowledged writes lost/,
    remedy: /^replicas: 1$/,
    warning: /no replicas/,
  },
  {
    mistake: 'synchronous writes with one replica, however rare @all',
    fields: {
      tenants: { shop: { ack: 'replica' } },
      traffic: { shop: { ...shop, reads: '99.9%' } },
    },
    failure: 'zone-lost',
    reason: /\d\d% of writes fail for (over )?1\d.* for lack of replicas/,
    remedy: /^replicas: 2$/,
  },
  {
    mistake: 'synchronous writes without replicas @all',
    fields: { cluster: { replicas: 0 }, tenants: { shop: { ack: 'replica' } } },
    failure: 'steady-state',
    reason: /100% of writes fail for lack of replicas/,
    remedy: /^replicas: 2$/,
  },
  {
    mistake: 'both proxies in the second zone @all',
    fields: {
      cluster: { proxies: 2, placement: { x1: { zone: 'b' }, x2: { zone: 'b' } } },
      traffic: proxied,
    },
    failure: 'zone-lost',
    reason: /100% of reads and 100% of writes fail for over/,
    remedy: /^a proxy in another zone$/,
    warning: /proxies in one zone \(b\)/,
  },
  {
    mistake: 'two zones, one of them with two meta peers @all',
    fields: { cluster: { nodes: 4, zones: ['a', 'b'] } },
    failure: 'zone-lost',
    reason: /of writes fail for over/,
    remedy: /^3 meta peers in 3 zones$/,
    warning: /majority of the meta peers in one zone \(a\)/,
  },
  {
    mistake: 'one meta peer, on the machine of a node @all',
    fields: { cluster: { peers: 1 } },
    failure: 'leader-machine-lost',
    reason: /of writes fail for over/,
    remedy: /^3 meta peers$/,
    warning: /one meta peer/,
  },
  {
    mistake: 'all nodes on one machine @all',
    fields: {
      cluster: {
        zones: ['a'],
        placement: {
          ...{ n1: on('a', 'big'), n2: on('a', 'big'), n3: on('a', 'big') },
          ...{ m1: on('a', 'h1'), m2: on('a', 'h2'), m3: on('a', 'h3') },
        },
      },
    },
    failure: 'machine-lost',
    reason: /100% of writes fail for over.*acknowledged writes lost/,
    remedy: /nodes on [23] machines/,
    warning: /all nodes are on one machine/,
  },
  {
    mistake: 'nodes that do not report their zones @all',
    fields: { cluster: { nodes: 6, shards: 12, tellsZones: false } },
    failure: 'zone-lost',
    reason: /acknowledged writes lost/,
    remedy: /^--zone on every node$/,
  },
  {
    mistake: 'a lease longer than the tolerated downtime @all',
    fields: { cluster: { lease: '4s' } },
    failure: 'node-dies',
    reason: /fail for [3-5]\.\d s \(limit 3s\)/,
    remedy: /^a lease of 1s$/,
  },
  {
    mistake: 'an upgrade that was never finalized @all',
    fields: { cluster: { featureVersion: 1 } },
    failure: 'control-plane-down',
    reason: /of writes fail for over/,
    remedy: /^cachectl upgrade finalize$/,
  },
  {
    mistake: 'three machines for two faults @all',
    fields: { drill: { faults: 2 } },
    failure: 'node-and-meta-down',
    reason: /the surviving nodes stop serving too/,
    remedy: /^nodes on 4 machines$/,
  },
  {
    mistake: 'one replica for two faults @all',
    fields: { cluster: { nodes: 4 }, drill: { faults: 2 } },
    failure: 'two-nodes-die',
    reason: /acknowledged writes lost/,
    remedy: /^replicas: 2$/,
  },
  {
    mistake: 'sessions that outgrow a quota without eviction @all',
    fields: {
      tenants: { shop: { policy: 'noeviction', maxMemory: '1mb' } },
      traffic: { shop: { ...shop, loads: undefined, data: 'sessions', keys: 150, size: '16kb' } },
    },
    failure: 'steady-state',
    reason: /\d\d% of calls rejected by max-memory/,
    remedy: /^max-memory: \d+kb$/,
  },
  {
    mistake: 'a memory quota far below the working set @all',
    fields: {
      tenants: { shop: { maxMemory: '1mb' } },
      traffic: { shop: { ...shop, reads: 1, keys: 500, size: '8kb' } },
    },
    failure: 'steady-state',
    reason: /hit rate [1-3]\d% \(limit 50%\), with keys evicted by max-memory/,
    remedy: /^max-memory: 6mb$/,
  },
  {
    mistake: 'a guardrail below the size of the values @all',
    fields: {
      tenants: { shop: { guardrails: { 'max-value-size': '1kb' } } },
      traffic: { shop: { ...shop, warm: false, size: '500b to 2kb' } },
    },
    failure: 'steady-state',
    reason: /\d\d% of calls rejected by max-value-size/,
    remedy: /^the guardrail max-value-size in mode warn$/,
  },
  {
    mistake: 'a bandwidth quota below the demand @all',
    fields: {
      tenants: { shop: { maxBandwidth: '20kb' } },
      traffic: { shop: { ...shop, size: '2kb' } },
    },
    failure: 'steady-state',
    reason: /\d% of calls rejected by max-bandwidth/,
    remedy: /^max-bandwidth: 160kb$/,
  },
  {
    mistake: 'a neighbor whose quota exceeds the cluster @all',
    fields: {
      cluster: { nodes: 1, peers: 1, replicas: 0, memory: '6mb' },
      tenants: { shop: { maxMemory: '3mb' }, crawler: { maxMemory: '64mb' } },
      traffic: {
        shop: { ...shop, rate: '60/s', reads: 1, keys: 500, size: '4kb' },
        crawler: { ...shop, tenant: 'crawler', rate: '10/s' },
      },
    },
    failure: 'tenant-floods',
    reason: /hit rate down \d+ points as crawler floods/,
    remedy: /^max-memory for crawler \(\d+[km]b\)$/,
  },
  {
    mistake: 'an origin that cannot fill an empty cache @all',
    fields: { origin: { latency: '500ms', capacity: 4 }, traffic: { shop: { ...shop, reads: 1 } } },
    failure: 'cold-start',
    reason: /\d\d origin loads per second \(the origin manages 8:/,
    remedy: /^at most 4 concurrent loads/,
  },
  {
    mistake: 'a hot key without fill leases @all',
    fields: { traffic: { shop: { ...shop, pick: 'zipf' } }, captured: { scale: { calls: 600 } } },
    failure: 'hot-key-expires',
    // 15 reads/s times 600, of which the hottest of 50 keys gets 22%, during a 20 ms load.
    reason: /one key loaded 41 times/,
    remedy: /^fill leases/,
  },
];

describe('is flagged for the right reason, and fixed by its remedy', () => {
  for (const { mistake, fields, failure, reason, remedy, warning } of BAD) {
    test(mistake, SLOW, async () => {
      const file = fileOf(fields);
      const { rows, warnings } = await drill([failure], file);
      const [row] = rows;
      expect(verdictOf(row)).toMatch(new RegExp(`^FAILED: .*${reason.source}.* Passes with`));
      expect(row.remedy).toMatch(remedy);
      if (warning !== undefined) expect(warnings.join('\n')).toMatch(warning);

      const cured = await drill(['steady-state', failure], row.remedyChanges.reduce(overlay, file));
      expect(cured.rows.filter(({ result }) => result !== 'passed').map(verdictOf)).toEqual([]);
      if (warning !== undefined) expect(cured.warnings.join('\n')).not.toMatch(warning);
    });
  }
});

const SOUND: Readonly<Record<string, Raw>> = {
  'three machines in three zones, as cachectl init sets them up': {
    origin: { latency: '20ms', capacity: 10 },
  },
  'proxies in two zones, and a tenant at half of its quotas': {
    cluster: { proxies: 2 },
    tenants: { shop: { maxQps: 60, maxBandwidth: '12kb', maxMemory: '2mb', maxConnections: 20 } },
    traffic: proxied,
  },
  'sessions and jobs with synchronous writes and two replicas': {
    cluster: { replicas: 2 },
    tenants: { shop: { ack: 'replica', policy: 'noeviction', maxMemory: '2mb' } },
    traffic: { shop: { ...shop, loads: undefined, data: 'sessions' } },
    queues: { mail: { tenant: 'shop', rate: '10/s', retries: 3 } },
  },
  'two zones of nodes, with a meta peer in a third': {
    cluster: { nodes: 4, placement: { n3: { zone: 'a' }, n4: { zone: 'b' } } },
    traffic: { shop: { tenant: 'shop', rate: '30/s', keys: 50, reads: 0.9, pick: 'zipf' } },
  },
  'two tenants whose quotas fit, one of them quiet and one always evicting': {
    tenants: { shop: { maxMemory: '1mb' }, blog: { maxMemory: '1mb', maxQps: 10 } },
    traffic: {
      shop: { ...shop, reads: 0.9, keys: 300, size: '4kb', pick: 'zipf' },
      blog: { ...shop, tenant: 'blog', rate: '2/s', keys: 10 },
    },
  },
};

describe('raises no alarm @all', () => {
  for (const [title, fields] of Object.entries(SOUND)) {
    test(title, SLOW, async () => {
      const { rows, warnings } = await drill(DRILL_NAMES, fileOf(fields));
      const failed = rows.filter(({ result }) => result === 'failed');
      expect(failed.map((row) => `${row.failure} ${row.tenant}: ${verdictOf(row)}`)).toEqual([]);
      expect(warnings).toEqual([]);
      const judged = rows.filter(({ result }) => result === 'passed').map(({ failure }) => failure);
      expect(judged).toEqual(
        expect.arrayContaining(['steady-state', 'node-dies', 'zone-lost', 'leader-machine-lost']),
      );
    });
  }
});
