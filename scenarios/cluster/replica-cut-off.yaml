version: 1
world: cluster
title: The nodes cannot reach each other, while all reach the meta leader and the clients
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 6500 }
options:
  {
    replicas: 1,
    lateNodes: [],
    workloads: [],
    tenants: [quorum, quorum, quorum, quorum],
    callTimeoutMs: 500,
  }
faults:
  - { kind: cut, links: [n1~n2, n1~n3, n2~n3], atMs: 1000, forMs: 5500 }
