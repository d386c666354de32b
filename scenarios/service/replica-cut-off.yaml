version: 2
title: Two nodes cannot reach each other, but both reach the meta peers
teaches: >-
  No node is down, so nothing fails over. With "ack: replica", writes fail where primary and replica
  are on these two nodes, until the replicas are replaced after ten seconds. Meanwhile "status" names the link.
lasts: 15s
cluster: { nodes: 3, replicas: 1 }
tenants:
  orders: { ack: replica }
traffic:
  checkout: { client: plain, tenant: orders, rate: 50/s, keys: 200, reads: 50% }
timeline:
  - { at: 1s, do: partition, between: n1, and: [n2], for: 14s }
phases: { calm: 0s, cut: 1s, replaced: 13s }
expect:
  all: [ackedWritesLost == 0]
  replaced: [failureRate == 0]
without:
  health-reports: { cluster: { mistakes: [health-from-heartbeats] } }
