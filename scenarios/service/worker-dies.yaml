version: 2
title: Workers die in the middle of their jobs
teaches: >-
  A job that is taken with BLMOVE stays in an active list until it is finished, so it runs again if
  its worker dies. A job that is taken with BRPOP dies with its worker.
lasts: 5s
cluster: { nodes: 3, proxies: 1 }
tenants:
  jobs: { policy: noeviction, namespaces: { queues: { oneShard: true } } }
queues:
  mail: { tenant: jobs, namespace: queues, via: proxies, rate: 25/s, workers: 3, work: 100ms }
timeline:
  - { at: 1s, do: crash, who: 'workers:mail', restart: 200ms }
expect:
  all: [jobsLost == 0, jobsRunTwice <= 3, failureRate == 0]
without:
  active-list: { queues: { mail: { take: pop } } }
