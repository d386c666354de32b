version: 1
world: cluster
title: The last node is partitioned just before another one returns and becomes a witness
calm: true
peers: 5 # three meta peers, two nodes
timing: { faultsMs: 26000 } # longer than a shard waits for its last copy
options:
  { replicas: 1, lateNodes: [], tenants: [default, default, default, default], workloads: [] }
faults: # the other node is the only witness after ten seconds
  - { kind: crash, peers: [n2], how: kill, unsynced: keep, effects: 0, atMs: 200, restartMs: 12500 }
  - { kind: cut, links: [n1~m1, n1~m2, n1~m3, n1~n2], atMs: 12600, forMs: 13400 }
