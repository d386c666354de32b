version: 1
world: cluster
title: Nodes wait ever longer for a processor, and the meta leader changes in between
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 24000 }
options:
  {
    replicas: 2,
    electionTimeoutMs: 300,
    heartbeatIntervalMs: 60,
    callTimeoutMs: 8000,
    workloads: [],
  }
faults:
  - { kind: starve, peers: [n1, n2, n3], atMs: 300, forMs: 700 }
  - { kind: starve, peers: [n1, n2], atMs: 1100, forMs: 1900 }
  # Longer than a busy machine is waited for at first.
  - { kind: starve, peers: [n1, n3], atMs: 3100, forMs: 3200 }
  # The next leader has seen none of that, and one node is late to reach it.
  - { kind: starve, peers: ['@leader'], atMs: 7000, forMs: 900 }
  - { kind: starve, peers: [n2], atMs: 7000, forMs: 3500 }
  # No node reaches the one after it for seconds.
  - { kind: starve, peers: ['@leader'], atMs: 18500, forMs: 900 }
  - { kind: starve, peers: [n1, n2, n3], atMs: 18500, forMs: 4000 }
