version: 1
world: cluster
title: All peers and nodes are on one busy machine, which has no processor for them time and again
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 9000 }
options:
  {
    replicas: 2,
    electionTimeoutMs: 300,
    heartbeatIntervalMs: 60,
    callTimeoutMs: 8000,
    workloads: [],
  }
faults:
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 300, forMs: 840 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 1200, forMs: 1400 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 2900, forMs: 1000 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 3950, forMs: 400 }
  - { kind: starve, peers: [m1, n1], atMs: 4800, forMs: 250 }
  - { kind: starve, peers: [n2], atMs: 5200, forMs: 1300 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 7000, forMs: 1500 }
