# yaml-language-server: $schema=node_modules/cachectl/scenarios/scenario.schema.json
version: 2
title: Shop
lasts: 5s
instances: 2
cluster: { proxies: 1, replicas: 2 }
tenants:
  default: { ack: replica, policy: noeviction }
