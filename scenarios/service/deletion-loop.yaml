version: 2
title: Clients delete a key when its load fails
teaches: >-
  Popular keys expire, and the origin turns some of the loads away. A client that deletes the key
  after an error removes the value that another has just stored, which causes more loads and more
  errors. If errors leave the cache alone, the overload ends by itself.
lasts: 7s
cluster: { peers: 1, nodes: 2, shards: 4 }
origin: { latency: 100ms, capacity: 2, timeout: 300ms }
traffic:
  config: { client: plain, loads: true, rate: 300/s, keys: 10 }
timeline:
  - { at: 1s, do: expire, traffic: config }
phases: { calm: 0s, overload: 1s, after: 5s }
expect:
  calm: [hitRate == 1]
  after: [hitRate == 1, originLoads == 0]
without:
  keep-on-error: { traffic: { config: { deleteOnError: true } } }
