version: 2
title: A zone is lost with its web servers and its proxy
teaches: >-
  Web servers in three zones keep sessions through proxies. A zone loses power for two seconds, and
  no user is logged out, because each session has a replica in another zone.
lasts: 7s
cluster: { nodes: 3, proxies: 3, replicas: 1, zoneLatency: 1ms }
traffic:
  web:
    client: plain
    data: sessions
    via: proxies
    zones: [a, b, c]
    processes: 3
    rate: 150/s
    keys: 200
    reads: 80%
    size: 200b to 2kb
    ttl: 30m
timeline:
  - { at: 1s, do: crash, who: 'zone:a', how: power, restart: 2s }
phases: { calm: 0s, failover: 1s, after: 6s }
expect:
  all: [sessionsLost == 0]
  after: [failureRate == 0]
without:
  replicas: { cluster: { replicas: 0 } }
