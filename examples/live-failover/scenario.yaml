# cachectl sim live scenario.yaml --wait-ready -- python3 check_failover.py
version: 2
title: A primary dies under a Python client
lasts: 2s
# A longer lease than the default avoids needless failovers on a busy CI machine.
cluster: { peers: 1, nodes: 3, replicas: 1, shards: 6, lease: 3s }
tenants:
  shop: { ack: replica }
timeline:
  - { at: 1s, do: crash, who: n1 }
