# Four larger nodes, with TLS, join tokens and monitoring. Copy this overlay and adapt it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default
resources:
  - ../../base
components:
  - ../../components/join-token
  - ../../components/tls
  - ../../components/cert-manager
  - ../../components/monitoring
images:
  - { name: cachectl, newTag: 0.3.0 }
patches:
  - path: patches.yaml
  # Prometheus scrapes pod addresses, which the certificate does not have.
  - target: { kind: ServiceMonitor, name: cachectl }
    patch: |-
      - { op: add, path: /spec/endpoints/0/scheme, value: https }
      - op: add
        path: /spec/endpoints/0/tlsConfig
        value:
          serverName: cachectl
          ca: { secret: { name: cachectl-tls, key: ca.crt } }
