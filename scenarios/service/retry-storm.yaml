version: 2
title: Retries keep the origin overloaded
teaches: >-
  The origin is slow for a second, and clients retry each load that times out. The retries alone
  exceed its capacity, so it never catches up, with or without backoff. A retry budget keeps them
  to a tenth of the calls.
lasts: 10s
cluster: { peers: 1, nodes: 2, shards: 4 }
origin: { latency: 40ms, capacity: 4 }
traffic:
  shop:
    client: plain
    loads: true
    rate: 50/s
    keys: 5000
    warm: false
    loadTimeout: 300ms
    retries: 3
    backoff: 50ms
    retryBudget: 10%
timeline:
  - { at: 1s, do: origin, latency: 1s, for: 1s }
phases: { calm: 0s, slow: 1s, after: 8s }
expect:
  calm: [failureRate == 0]
  after: [failureRate == 0, originLoadsPerSecond <= 70]
without:
  retry-budget: { traffic: { shop: { retryBudget: null } } }
