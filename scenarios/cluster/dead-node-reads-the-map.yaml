version: 1
world: cluster
title: Two nodes learn that they were declared dead, and then lose the meta peers
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 14000 } # until their common shards restart empty
options: { replicas: 1, shards: 8, lateNodes: [], workloads: [] }
faults:
  - { kind: pause, peer: n1, atMs: 500, forMs: 1800 }
  - { kind: pause, peer: n2, atMs: 500, forMs: 1800 }
  - { kind: cut, links: [n1>m1, n1>m2, n1>m3, n2>m1, n2>m2, n2>m3], atMs: 500, forMs: 13500 }
  - { kind: cut, links: [m1>n1, m1>n2, m2>n1, m2>n2, m3>n1, m3>n2], atMs: 2400, forMs: 11600 }
