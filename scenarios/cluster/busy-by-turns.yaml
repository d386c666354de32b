version: 1
world: cluster
title: On a busy machine the meta leader, which has most to do, waits longest for a processor
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 11000 }
options:
  {
    replicas: 2,
    electionTimeoutMs: 300,
    heartbeatIntervalMs: 60,
    callTimeoutMs: 8000,
    workloads: [],
  }
faults:
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 300, forMs: 600 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 1000, forMs: 600 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 1700, forMs: 600 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 2400, forMs: 600 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 3100, forMs: 600 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 3800, forMs: 600 }
  - { kind: starve, peers: [m1, m2, m3, n1, n2, n3], atMs: 4500, forMs: 600 }
  # The others run meanwhile, and hear nothing of it for several election timeouts.
  - { kind: starve, peers: ['@leader'], atMs: 5400, forMs: 1200 }
  - { kind: starve, peers: ['@leader'], atMs: 7600, forMs: 2000 }
