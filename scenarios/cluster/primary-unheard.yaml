version: 1
world: cluster
title: A primary is partitioned from the meta peers, but still reaches its witnesses
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 4500 }
options: { replicas: 1, lateNodes: [], workloads: [] }
faults:
  - { kind: cut, links: [n1~m1, n1~m2, n1~m3], atMs: 500, forMs: 4000 }
