version: 1
world: cluster
title: The node with a shard's last copy comes back just before the shard would begin empty
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 17000 }
options: { replicas: 1, workloads: [] }
faults:
  - {
      kind: crash,
      peers: [n1],
      how: kill,
      unsynced: keep,
      effects: 0,
      atMs: 1000,
      restartMs: 15000,
    }
  - { kind: pause, peer: n2, atMs: 1600, forMs: 10500 }
