version: 1
world: cluster
title: A replica is away for long, and comes back when the primary has gone
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 19000 }
options: { replicas: 1, workloads: [] }
faults:
  - { kind: pause, peer: n2, atMs: 1000, forMs: 12500 }
  - {
      kind: crash,
      peers: [n1],
      how: kill,
      unsynced: keep,
      effects: 0,
      atMs: 6000,
      restartMs: 12500,
    }
