version: 1
world: cluster
title: Two of a shard's three copies are partitioned for 4 s, and keep acknowledging until the lease ends
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 6000 }
options: { replicas: 2, lateNodes: [], workloads: [], tenants: [quorum, quorum, replica, default] }
faults:
  - {
      kind: cut,
      links: [n1~m1, n1~m2, n1~m3, n1~n3, n2~m1, n2~m2, n2~m3, n2~n3],
      atMs: 500,
      forMs: 4000,
    }
