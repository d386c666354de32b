version: 1
world: cluster
title: Three of four nodes serve in a partition, until one restarts and reaches the leader
calm: true
peers: 7 # three meta peers, four nodes
timing: { faultsMs: 6000 }
options:
  {
    replicas: 2,
    shards: 8,
    lateNodes: [],
    workloads: [],
    tenants: [default, default, default, default],
  }
faults:
  - {
      kind: cut,
      links: [n1~m1, n1~m2, n1~m3, n1~n4, n3~m1, n3~m2, n3~m3, n3~n4],
      atMs: 500,
      forMs: 5500,
    }
  - { kind: cut, links: [n2~m1, n2~m2, n2~m3, n2~n4], atMs: 500, forMs: 3010 }
  - { kind: crash, peers: [n2], how: kill, unsynced: keep, effects: 0, atMs: 3500, restartMs: 20 }
