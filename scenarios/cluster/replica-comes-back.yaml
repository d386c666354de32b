version: 1
world: cluster
title: A primary is started anew while the node with its only copy is cut off, and that one comes back
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 9000 }
options: { replicas: 1, workloads: [] }
faults:
  - { kind: pause, peer: n2, atMs: 1000, forMs: 5000 }
  - { kind: crash, peers: [n1], how: kill, unsynced: keep, effects: 0, atMs: 1000, restartMs: 2800 }
