# Alerts for Prometheus: rule_files: [cachectl-alerts.yaml]
# They expect the metrics of all nodes and meta peers of one cluster, under any job name.
# Severity `page` needs immediate attention, and `ticket` attention within days.
groups:
  - name: cachectl
    rules:
      - alert: CachectlNoLeader
        expr: (sum(cachectl_raft_leading) or vector(0)) < 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: There is no meta leader.
          description: Failovers and changes wait. The cache is still serving unless CachectlNotServing fires too. Check which meta peers are down, and that a majority can reach each other.

      # It needs no meta peer, and also counts the shards of nodes that are gone, even if all are.
      - alert: CachectlNotServing
        expr: (max(cachectl_map_shards) or max(last_over_time(cachectl_map_shards[1d]))) - (sum(cachectl_shards{role="primary"} and on (instance) cachectl_lease_held == 1) or vector(0)) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} shards are not served.'
          description: Their primaries are down or have no lease. Run `cachectl status`, which also works without a meta leader.

      - alert: CachectlShardsUnserved
        expr: cachectl_shards_unserved > 0 and on (instance) cachectl_lease_held == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} cannot serve {{ $value }} shards.'
          description: A proxy cannot use their primaries, or a node has shards frozen in a switch that needs a meta leader.

      - alert: CachectlServingWithoutLeader
        expr: count(cachectl_leader_reachable == 0 and on (instance) cachectl_lease_held == 1)
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} nodes or proxies are serving without a meta leader.'
          description: They use their last shard map, users and quotas. A node failure now can stop the cache. Restore their connection to the meta peers.

      - alert: CachectlShardsWithoutPrimary
        expr: max(cachectl_shards_without_primary) > 0
        for: 15s
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} shards have no primary.'
          description: Their keys cannot be read or written. Restore the nodes that hold them, and run `cachectl doctor`.

      - alert: CachectlNodeDown
        expr: max(cachectl_nodes{state="down"}) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} nodes are down.'
          description: Their shards have failed over and have fewer replicas until repaired. Restart the node, or remove it with `cachectl node remove`.

      - alert: CachectlNodeWithoutLease
        expr: cachectl_lease_held == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: Node {{ $labels.instance }} has no lease.
          description: It is running but reaches neither the meta leader nor enough witnesses, so it serves no keys.

      - alert: CachectlMetaPeerBehind
        expr: max by (peer) (cachectl_raft_follower_lag_entries) > 10000
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Meta peer {{ $labels.peer }} is down or far behind.
          description: Another failure could cost the quorum. Restart or replace it.

      - alert: CachectlSlowDisk
        expr: rate(cachectl_raft_sync_seconds_total[5m]) / rate(cachectl_raft_syncs_total[5m]) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Meta peer {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync its log.
          description: This delays failovers. Give it a dedicated disk.

      - alert: CachectlReplicaBehind
        expr: max by (shard) (cachectl_shard_lag_seconds{role="replica"}) > 10
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: A replica of shard {{ $labels.shard }} is {{ $value | humanizeDuration }} behind.
          description: A failover to it would lose the writes of that period.

      - alert: CachectlLinkDown
        expr: max by (kind, from, to) (cachectl_link_down) == 1
        for: 30s
        labels: { severity: ticket }
        annotations:
          summary: The {{ $labels.kind }} link from {{ $labels.from }} to {{ $labels.to }} is down.
          description: Both ends reach the meta leader, but not each other. Run `cachectl status` for the effect.

      - alert: CachectlTenantCutOff
        expr: max by (tenant, kind, from, to) (cachectl_link_down_tenant) == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: Requests of tenant {{ $labels.tenant }} fail on the {{ $labels.kind }} link from {{ $labels.from }} to {{ $labels.to }}.
          description: Repair the network between the two, or check whether one is overloaded.

      - alert: CachectlTenantCannotWrite
        expr: max by (tenant) (cachectl_unwritable_shards) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: Tenant {{ $labels.tenant }} cannot write to {{ $value }} shards.
          description: Too few replicas are in sync for its `--ack` or its limit on unreplicated writes. Run `cachectl doctor`.

      - alert: CachectlTenantRefused
        expr: max by (tenant, reason) (cachectl_refusing_requests{reason!="memory-quota"}) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The cluster keeps refusing requests ({{ $labels.reason }}){{ with $labels.tenant }} of tenant {{ . }}{{ end }}.
          description: The cause is not the tenant's quota. Run `cachectl status` for the nodes and the remedy.

      - alert: CachectlHealthUnknown
        expr: max(cachectl_members_unreported) > 0
        for: 30s
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} nodes or proxies count as up but do not report.'
          description: It is unknown whether they serve. Run `cachectl status` for their names.

      - alert: CachectlDataLost
        expr: time() - max by (tenant, kind) (cachectl_loss_time_seconds) < 600
        labels: { severity: ticket }
        annotations:
          summary: Tenant {{ $labels.tenant }} is losing data unexpectedly ({{ $labels.kind }}).
          description: Run `cachectl status` for the amount, the start time and the remedy.

      - alert: CachectlWritesAtRisk
        expr: max(increase(cachectl_writes_at_risk_total[10m])) > 0 or max(increase(cachectl_uncounted_failovers_total[10m])) > 0 or max(increase(cachectl_shards_emptied_total[10m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: Failovers may have lost acknowledged writes.
          description: Run `cachectl receipt list` for the shards and counts. Limit the loss with `--ack` and `--max-unreplicated-time`.

      - alert: CachectlWritesRefused
        expr: sum by (code) (rate(cachectl_error_replies_total{code=~"OOM|NOREPLICAS|CLUSTERDOWN"}[5m])) > 0.1
        for: 2m
        labels: { severity: page }
        annotations:
          summary: Nodes reject {{ $value | humanize }} requests per second with {{ $labels.code }}.
          description: OOM means out of memory, NOREPLICAS too few replicas for the tenant's `--ack`, and CLUSTERDOWN no primary.

      - alert: CachectlConnectionsNearLimit
        expr: cachectl_connections / cachectl_connections_limit > 0.9
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Node {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its client limit.
          description: Raise `max-clients`, or find the client that opens too many connections.

      - alert: CachectlCertificateEnds
        expr: cachectl_certificate_end_seconds - time() < 14 * 86400
        labels: { severity: ticket }
        annotations:
          summary: A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          description: Renew it with `cachectl cert renew`, or check why automatic renewal is failing.

  - name: cachectl-objectives
    rules:
      # No `for`: the meta leader already evaluates several windows.
      - alert: CachectlBudgetBurning
        expr: max by (tenant, objective) (cachectl_objective_alerting) == 1
        labels: { severity: page }
        annotations:
          summary: Tenant {{ $labels.tenant }} is burning its error budget for {{ $labels.objective }} too fast.
          description: Run `cachectl slo` for the burn rate, and `cachectl event list` for recent events.

      - alert: CachectlBudgetSpent
        expr: max by (tenant, objective) (cachectl_objective_budget_left_ratio) < 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Tenant {{ $labels.tenant }} has exhausted its error budget for {{ $labels.objective }}.
          description: The objective is missed for this period.

      - alert: CachectlAlertsLost
        expr: increase(cachectl_alerts_lost_total[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: The webhook of meta peer {{ $labels.instance }} is failing.
          description: Undelivered alerts are in the audit log. Check `--alert-webhook` of `cachectl meta start`.
