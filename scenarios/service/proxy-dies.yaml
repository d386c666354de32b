version: 2
title: A proxy dies, and another is restarted
teaches: >-
  Proxies hold no data. When one dies, only the calls in flight fail, and its clients reconnect to
  the next. A single proxy takes the whole cache down with it.
lasts: 6s
cluster: { nodes: 3, proxies: 2 }
traffic:
  shop: { client: plain, via: proxies, rate: 200/s, keys: 200, reads: 90% }
timeline:
  - { at: 1s, do: crash, who: x1, restart: 1s }
  - { at: 3s, do: stop, who: proxies, every: 2s }
phases: { calm: 0s, crash: 1s, restart: 3s }
expect:
  calm: [failureRate == 0]
  crash: [failedCalls <= 2]
  restart: [failedCalls <= 4, hitRate >= 99%]
without:
  second-proxy: { cluster: { proxies: 1 } }
