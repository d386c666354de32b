# /etc/cachectl/node.yaml: a cache node. All settings: cachectl node start --help
name: n1
listen: 10.0.0.11:7400
meta: [10.0.0.1:7500, 10.0.0.2:7500, 10.0.0.3:7500]
memory: 4gb
# A shard's primary and replicas are placed in different zones.
zone: a
log-format: json

# Metrics and health checks.
# http: 0.0.0.0:7480

# Keep the data over a planned restart: see docs/warm-restarts.md.
# warm-restart: yes
# data-dir: /var/lib/cachectl-node

# TLS: see docs/security.md. The service's user must be able to read these files.
# tls-cert: /etc/cachectl/cluster.crt
# tls-key: /etc/cachectl/cluster.key
# tls-ca: /etc/cachectl/ca.crt
# tls-mode: require
# Remove `listen` to accept TLS clients only.
# tls-listen: 10.0.0.11:7401
