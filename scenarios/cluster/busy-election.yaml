version: 1
world: cluster
title: A busy machine costs the meta leader its place, and the nodes are late to reach the next one
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 6000 }
options:
  {
    replicas: 2,
    electionTimeoutMs: 300,
    heartbeatIntervalMs: 60,
    callTimeoutMs: 8000,
    workloads: [],
  }
faults:
  - { kind: starve, peers: ['@leader'], atMs: 300, forMs: 900 }
  - { kind: starve, peers: [n1, n2, n3], atMs: 300, forMs: 2600 }
  - { kind: starve, peers: [m1, m2, m3], atMs: 1250, forMs: 600 }
