version: 1
world: cluster
title: A primary dies when one replica has been cut off from it for long, and the other answers late
calm: true
peers: 6 # three meta peers, three nodes
timing: { faultsMs: 9000 }
options: { replicas: 2, tenants: [default, default, default, default], workloads: [] }
faults:
  - { kind: cut, links: ['n1~n3'], atMs: 300, forMs: 8000 }
  - {
      kind: slowLinks,
      links: ['n2>m1', 'n2>m2', 'n2>m3'],
      extraUs: 400000,
      bytesPerMs: 0,
      atMs: 300,
      forMs: 8000,
    }
  - { kind: crash, peers: [n1], how: kill, unsynced: keep, effects: 0, atMs: 5000, restartMs: 4000 }
