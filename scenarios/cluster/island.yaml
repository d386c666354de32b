version: 1
world: cluster
title: Two of three nodes are partitioned together, with all copies of some shards
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 13000 } # until those shards restart empty
options: { replicas: 1, lateNodes: [], workloads: [] }
faults:
  - {
      kind: cut,
      links: [n1~m1, n1~m2, n1~m3, n1~n3, n2~m1, n2~m2, n2~m3, n2~n3],
      atMs: 500,
      forMs: 12500,
    }
