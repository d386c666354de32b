version: 1
world: cluster
title: A primary is partitioned as the meta leader dies, so the next leader has no report of it
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 5000 }
options:
  { replicas: 1, lateNodes: [], workloads: [], tenants: [default, default, default, default] }
faults:
  - { kind: cut, links: [n1~m1, n1~m2, n1~m3, n1~n2, n1~n3], atMs: 500, forMs: 4000 }
  - {
      kind: crash,
      peers: ['@leader'],
      how: kill,
      unsynced: keep,
      effects: 0,
      atMs: 500,
      restartMs: 4000,
    }
