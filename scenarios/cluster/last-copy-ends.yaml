version: 1
world: cluster
title: A node is stopped in order while the only other copies of its shards are down
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 26000 }
options:
  { replicas: 1, tenants: [default, default, default, default], lateNodes: [], workloads: [] }
faults:
  - { kind: crash, peers: [n3], how: kill, unsynced: keep, effects: 0, atMs: 500, restartMs: 25000 }
operations:
  - { id: 1, client: 4, thinkMs: 3500, kind: stop, node: n1, restartMs: 100 }
