version: 2
title: Exports fill the memory that they share with sessions
teaches: >-
  A tenant with noeviction keeps exports and sessions in two namespaces. With a memory limit of
  their own, only exports are refused. Without it, they fill the tenant, and nobody can log in.
lasts: 3s
cluster: { nodes: 2, replicas: 0 }
tenants:
  shop:
    policy: noeviction
    maxMemory: 4mb
    namespaces: { exports: { maxMemory: 1mb }, sessions: {} }
traffic:
  exports:
    client: plain
    tenant: shop
    namespace: exports
    rate: 200/s
    keys: 5000
    reads: 0%
    size: 16kb
    warm: false
  web: { client: plain, data: sessions, tenant: shop, namespace: sessions, reads: 50%, warm: false }
expect:
  all: [failureRate of web == 0, refusedRate of exports > 0]
without:
  namespace-limit: { tenants: { shop: { namespaces: { exports: { maxMemory: null } } } } }
