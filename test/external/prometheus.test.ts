/** The alert rules and the dashboard in deploy/, checked by a real Prometheus. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { META_METRICS } from '../../src/meta/index.ts';
import { NODE_METRICS } from '../../src/node/index.ts';
import { askPeers } from '../harness/admin.ts';
import { exchange, startCachectl } from '../harness/cachectl.ts';
import {
  faultsOfMetrics,
  prometheusIsMissing,
  promtool,
  startPrometheus,
} from '../harness/prometheus.ts';
import { freePort } from '../harness/redis-server.ts';
import { until } from '../harness/until.ts';
import { suiteDirectory } from '../harness/directories.ts';

const root = suiteDirectory();

const deploy = join(import.meta.dirname, '../../deploy');
const ruleFile = join(deploy, 'prometheus/cachectl-alerts.yaml');

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: { readonly summary: string; readonly description: string };
}
const { groups } = parse(readFileSync(ruleFile, 'utf8')) as {
  groups: ReadonlyArray<{ rules: readonly Rule[] }>;
};
const rules = groups.flatMap((group) => group.rules);

interface Panel {
  readonly id: number;
  readonly title: string;
  readonly gridPos: Readonly<Record<'x' | 'y' | 'w' | 'h', number>>;
  readonly targets?: ReadonlyArray<{ readonly expr: string }>;
}
const { panels } = JSON.parse(
  readFileSync(join(deploy, 'grafana/cachectl-dashboard.json'), 'utf8'),
) as { panels: readonly Panel[] };
const queries = panels.flatMap(({ title, targets = [] }) =>
  targets.map(({ expr }) => ({ title, expr: expr.replaceAll(/\$\w+/g, '.*') })),
);

/** By alert: samples every 15 seconds in `promtool` notation. The alert fires by the last one. */
const FAULTS: Readonly<
  Record<string, { series: Readonly<Record<string, string>>; summary: string; labels?: object }>
> = {
  CachectlNoLeader: {
    series: { 'cachectl_raft_leading{instance="m1"}': '1x9 stale _x10' },
    summary: 'There is no meta leader.',
  },
  CachectlNotServing: {
    series: {
      'cachectl_map_shards{instance="n1"}': '8x20',
      'cachectl_shards{instance="n1",role="primary"}': '3x20',
      'cachectl_lease_held{instance="n1"}': '1x20',
      'cachectl_shards{instance="n2",role="primary"}': '3x9 stale',
      'cachectl_lease_held{instance="n2"}': '1x9 stale',
      'cachectl_shards{instance="n3",role="primary"}': '2x20',
      'cachectl_lease_held{instance="n3"}': '1x9 0x10',
    },
    summary: '5 shards are not served.',
  },
  CachectlShardsUnserved: {
    series: {
      'cachectl_lease_held{instance="p1"}': '1x20',
      'cachectl_shards_unserved{instance="p1"}': '0x9 4x10',
    },
    summary: 'p1 cannot serve 4 shards.',
    labels: { instance: 'p1' },
  },
  CachectlServingWithoutLeader: {
    series: {
      'cachectl_lease_held{instance="n1"}': '1x20',
      'cachectl_leader_reachable{instance="n1"}': '1x9 0x10',
    },
    summary: '1 nodes or proxies are serving without a meta leader.',
  },
  CachectlShardsWithoutPrimary: {
    series: { cachectl_shards_without_primary: '0x9 3x10' },
    summary: '3 shards have no primary.',
  },
  CachectlNodeDown: {
    series: { 'cachectl_nodes{state="down"}': '0x9 2x10' },
    summary: '2 nodes are down.',
  },
  CachectlNodeWithoutLease: {
    series: { 'cachectl_lease_held{instance="n1"}': '1x9 0x10' },
    summary: 'Node n1 has no lease.',
    labels: { instance: 'n1' },
  },
  CachectlMetaPeerBehind: {
    series: { 'cachectl_raft_follower_lag_entries{peer="m2"}': '5x9 20000x30' },
    summary: 'Meta peer m2 is down or far behind.',
    labels: { peer: 'm2' },
  },
  CachectlSlowDisk: {
    series: {
      'cachectl_raft_syncs_total{instance="m1"}': '0+10x60',
      'cachectl_raft_sync_seconds_total{instance="m1"}': '0+0.01x9 0.1+2x50',
    },
    summary: 'Meta peer m1 takes 200ms to sync its log.',
    labels: { instance: 'm1' },
  },
  CachectlReplicaBehind: {
    series: { 'cachectl_shard_lag_seconds{shard="7",role="replica"}': '0x9 60x15' },
    summary: 'A replica of shard 7 is 1m 0s behind.',
    labels: { shard: '7' },
  },
  CachectlLinkDown: {
    series: { 'cachectl_link_down{kind="replication",from="n1",to="n2"}': '_x10 1x10' },
    summary: 'The replication link from n1 to n2 is down.',
    labels: { kind: 'replication', from: 'n1', to: 'n2' },
  },
  CachectlTenantCutOff: {
    series: {
      'cachectl_link_down_tenant{kind="proxy",from="p1",to="n2",tenant="shop"}': '_x10 1x10',
    },
    summary: 'Requests of tenant shop fail on the proxy link from p1 to n2.',
    labels: { kind: 'proxy', from: 'p1', to: 'n2', tenant: 'shop' },
  },
  CachectlTenantCannotWrite: {
    series: { 'cachectl_unwritable_shards{tenant="shop"}': '_x10 21x10' },
    summary: 'Tenant shop cannot write to 21 shards.',
    labels: { tenant: 'shop' },
  },
  CachectlTenantRefused: {
    series: {
      'cachectl_refusing_requests{reason="memory-quota",member="n1",tenant="mail"}': '5x20',
      'cachectl_refusing_requests{reason="OOM",member="n1",tenant="shop"}': '_x10 5+5x10',
    },
    summary: 'The cluster keeps refusing requests (OOM) of tenant shop.',
    labels: { reason: 'OOM', tenant: 'shop' },
  },
  CachectlHealthUnknown: {
    series: { cachectl_members_unreported: '0x9 2x10' },
    summary: '2 nodes or proxies count as up but do not report.',
  },
  CachectlDataLost: {
    series: { 'cachectl_loss_time_seconds{tenant="shop",kind="memory"}': '-1000x9 150x10' },
    summary: 'Tenant shop is losing data unexpectedly (memory).',
    labels: { tenant: 'shop', kind: 'memory' },
  },
  CachectlWritesAtRisk: {
    series: { 'cachectl_writes_at_risk_total{instance="m1"}': '0x9 7x2' },
    summary: 'Failovers may have lost acknowledged writes.',
  },
  CachectlWritesRefused: {
    series: { 'cachectl_error_replies_total{code="OOM"}': '0x9 0+30x30' },
    summary: 'Nodes reject 2 requests per second with OOM.',
    labels: { code: 'OOM' },
  },
  CachectlConnectionsNearLimit: {
    series: {
      'cachectl_connections{instance="n1"}': '10x9 95x30',
      'cachectl_connections_limit{instance="n1"}': '100x40',
    },
    summary: 'Node n1 is at 95% of its client limit.',
    labels: { instance: 'n1' },
  },
  CachectlCertificateEnds: {
    // The test's clock starts at 0, with 14 days plus nine samples left.
    series: { 'cachectl_certificate_end_seconds{instance="n1"}': `${14 * 86_400 + 9 * 15}x40` },
    summary: 'A certificate of n1 expires in 13d 23h 52m 15s.',
    labels: { instance: 'n1' },
  },
  CachectlBudgetBurning: {
    series: { 'cachectl_objective_alerting{tenant="shop",objective="latency"}': '0x9 1x2' },
    summary: 'Tenant shop is burning its error budget for latency too fast.',
    labels: { tenant: 'shop', objective: 'latency' },
  },
  CachectlBudgetSpent: {
    series: {
      'cachectl_objective_budget_left_ratio{tenant="shop",objective="latency"}': '0.1x9 -0.1x30',
    },
    summary: 'Tenant shop has exhausted its error budget for latency.',
    labels: { tenant: 'shop', objective: 'latency' },
  },
  CachectlAlertsLost: {
    series: { 'cachectl_alerts_lost_total{instance="m1"}': '0x9 1x2' },
    summary: 'The webhook of meta peer m1 is failing.',
    labels: { instance: 'm1' },
  },
};

const ALL_NODES_GONE: (typeof FAULTS)[string] = {
  series: {
    'cachectl_shards{instance="n1",role="primary"}': '8x9 stale',
    'cachectl_lease_held{instance="n1"}': '1x9 stale',
    'cachectl_map_shards{instance="n1"}': '8x9 stale _x10',
  },
  summary: '8 shards are not served.',
};

/** No fault occurs before the tenth sample. */
const WELL_SECONDS = 9 * 15;

function lastSecond(series: Readonly<Record<string, string>>): number {
  const [samples = ''] = Object.values(series).slice(-1);
  const counts = [...samples.matchAll(/x(\d+)/g)].map(([, count]) => Number(count) + 1);
  return (counts.reduce((sum, count) => sum + count) - 1) * 15;
}

test('rules and panels query only metrics that exist', () => {
  const known = new Set([...NODE_METRICS, ...META_METRICS].map(({ name }) => name));
  const expressions = [...rules, ...queries].map(({ expr }) => expr).join('\n');
  const asked = new Set(
    expressions.match(/\bcachectl_\w+/g)?.map((name) => name.replace(/_bucket$/, '')),
  );
  expect(asked.size).toBeGreaterThan(20);
  expect([...asked].filter((name) => !known.has(name))).toEqual([]);
});

test('panels do not overlap, and have unique IDs', () => {
  const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
    Array.from({ length: w * h }, (_, at) => `${x + (at % w)},${y + Math.floor(at / w)}`),
  );
  expect(new Set(cells).size).toBe(cells.length);
  expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
});

describe.skipIf(prometheusIsMissing())('Prometheus', () => {
  test('fires each alert on the series of its fault, and not before', () => {
    expect(Object.keys(FAULTS)).toEqual(rules.map(({ alert }) => alert));
    const cases = rules.flatMap((rule) => {
      const more = rule.alert === 'CachectlNotServing' ? [ALL_NODES_GONE] : [];
      return [FAULTS[rule.alert], ...more].map((fault) => ({ rule, fault }));
    });
    const tests = cases.map(({ rule, fault: { series, summary, labels } }) => {
      const {
        alert,
        labels: own,
        annotations: { description },
      } = rule;
      const expected = {
        exp_labels: { ...own, ...labels },
        exp_annotations: { summary, description },
      };
      return {
        name: alert,
        interval: '15s',
        input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
        alert_rule_test: [
          { alertname: alert, eval_time: `${WELL_SECONDS}s` },
          { alertname: alert, eval_time: `${lastSecond(series)}s`, exp_alerts: [expected] },
        ],
      };
    });
    const content = { rule_files: [ruleFile], evaluation_interval: '15s', tests };
    const { status, output } = promtool(['test', 'rules'], content);
    expect(output).toContain('SUCCESS');
    expect(status).toBe(0);
  });

  test('fills all panels, and alerts like the webhook when a killed node burns a budget', async () => {
    const alerts: unknown[] = [];
    const webhook = createServer((request, response) => {
      void json(request).then((alert) => {
        alerts.push(alert);
        response.end();
      });
    });
    await once(webhook.listen(0, '127.0.0.1'), 'listening');
    const { port: webhookPort } = webhook.address() as AddressInfo;
    const ports = await Promise.all(Array.from({ length: 6 }, async () => freePort()));
    const [meta, first, second, ...https] = ports;
    const at = `127.0.0.1:${meta}`;
    const serve = (index: number, args: readonly string[]) =>
      startCachectl([...args, '--http', `127.0.0.1:${https[index]}`, '--log-level', 'error'], {
        CACHECTL_ALERT_WEBHOOK: `http://127.0.0.1:${webhookPort}/`,
      });
    const peer = [
      ...['meta', 'start', '--listen', at, '--peers', `m1=${at}`, '--data-dir', join(root, 'm1')],
      ...['--shards', '4', '--replicas', '1', '--initial-nodes', '2'],
    ];
    const node = (port: number) => {
      const own = ['--name', `n${port}`, '--listen', `127.0.0.1:${port}`];
      return ['node', 'start', ...own, '--meta', at, '--memory', '32mb'];
    };
    await using leader = serve(0, peer);
    await using survivor = serve(1, node(first));
    await using victim = serve(2, node(second));
    const targets = https.map((port) => `127.0.0.1:${port}`);
    await using prometheus = await startPrometheus(targets, ruleFile);
    await Promise.all([leader, survivor, victim].map(async (it) => it.line(/ serves /)));

    const peers = { addresses: [{ host: '127.0.0.1', port: meta }] };
    await until(
      'there are shards',
      async () => (await askPeers(peers, 'shard.list', {})).shards.length > 0,
    );
    await askPeers(peers, 'objective.set', {
      tenant: 'default',
      objectives: [{ kind: 'availability', target: 0.999 }],
    });
    const isFiring = async () => {
      const { alerts: shown } = (await prometheus.ask('alerts')) as {
        alerts: ReadonlyArray<{ labels: { alertname: string }; state: string }>;
      };
      return shown.some(
        ({ labels, state }) => labels.alertname === 'CachectlBudgetBurning' && state === 'firing',
      );
    };
    // Each key belongs to one node; the other node redirects it.
    const keys = Array.from({ length: 99 }, (_, key) => `SET ${key} v\r\nGET ${key}\r\n`);
    const use = async (port: number) => exchange(port, `${keys.join('')}QUIT\r\n`, Infinity);
    // No tenant has a quota here.
    let empty = queries.filter(({ expr }) => !expr.includes('quota'));
    for (let attempt = 0; attempt < 200 && empty.length > 0; attempt++) {
      await Promise.all([use(first), use(second), sleep(100)]);
      const shown = await Promise.all(
        empty.map(async ({ expr }) => prometheus.ask(`query?query=${encodeURIComponent(expr)}`)),
      );
      empty = empty.filter(
        (_, index) => (shown[index] as { result: readonly unknown[] }).result.length === 0,
      );
    }
    expect(empty).toEqual([]);
    for (const target of targets) {
      const page = await (await fetch(`http://${target}/metrics`)).text();
      expect(faultsOfMetrics(page)).toBe('');
    }
    await victim[Symbol.asyncDispose]();
    const isAlerted = async () => {
      await use(first);
      return (await isFiring()) && alerts.length > 0;
    };
    await until('the alert fires', isAlerted, { timeoutMs: 240_000 });
    expect(alerts[0]).toMatchObject({ tenant: 'default', kind: 'availability', isAlerting: true });
    webhook.closeAllConnections();
    webhook.close();
  });
});
