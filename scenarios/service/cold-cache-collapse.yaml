version: 2
title: A cold cache never recovers
teaches: >-
  The cache is emptied, and the misses overload the origin. Every load then times out and stores
  nothing, so the cache stays cold. A limit on concurrent loads fails some calls at first, but keeps
  the origin fast, and the cache fills again.
lasts: 9s
cluster: { peers: 1, nodes: 2, shards: 4 }
origin: { latency: 40ms, capacity: 8, slowdown: 3 }
traffic:
  shop:
    rate: 200/s
    keys: 150
    fanOut: 4
    loadTimeout: 500ms
    loadsMax: 1
    loadQueueMax: 4
timeline:
  - { at: 1s, do: expire, traffic: shop }
phases: { calm: 0s, cold: 1s, after: 7s }
expect:
  calm: [hitRate == 1]
  after: [hitRate >= 90%, failureRate <= 1%, originLatencyMs <= 200]
without:
  load-limit: { traffic: { shop: { loadsMax: null, loadQueueMax: null } } }
