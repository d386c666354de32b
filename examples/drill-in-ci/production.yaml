# A scenario in the form that `cachectl sim capture` writes, with `manifest` and `drill` added.
version: 2
title: Production
manifest: cluster.yaml
drill: { downtime: 3s, originLoad: 20000/s, loadsPerKey: 100 }
cluster: { peers: 3, nodes: 3, zones: [a, b, c], replicas: 1, shards: 12, memory: 4mb }
tenants:
  shop: { maxMemory: 4mb, maxQps: 500 }
traffic:
  shop:
    tenant: shop
    client: plain
    loads: true
    rate: 100/s
    reads: 90%
    keys: 500
    pick: zipf
    skew: 0.8
    size: 1kb to 3kb
    ttl: 10m
origin: { latency: 20ms, capacity: 100 }
captured:
  scale: { nodes: 1, calls: 100, keys: 2048, memory: 2048 }
  tenants:
    shop: { replicas: 1, used: 2gb }
