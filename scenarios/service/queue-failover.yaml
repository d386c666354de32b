version: 2
title: The primary of a job queue is cut off and dies
teaches: >-
  With asynchronous replication, a failover loses the newest jobs and repeats those that just ran.
  With "ack: replica", a push is not acknowledged until a replica has it, and the producer retries.
lasts: 6s
cluster: { nodes: 3, replicas: 2, shards: 1 }
tenants:
  jobs: { policy: noeviction, ack: replica }
queues:
  mail: { tenant: jobs, rate: 60/s, workers: 2, work: 40ms, retries: 8 }
timeline:
  - { at: 1s, do: partition, between: n3, and: [n1, n2], for: 1s }
  - { at: 1400ms, do: crash, who: n3, how: power }
expect:
  all: [jobsLost == 0, failedCalls == 0]
without:
  ack: { tenants: { jobs: { ack: primary } } }
  retries: { queues: { mail: { retries: 0 } } }
