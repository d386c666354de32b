# Gives each node a volume, so that `cachectl cluster stop` keeps the data: see docs/warm-restarts.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: patches.yaml
