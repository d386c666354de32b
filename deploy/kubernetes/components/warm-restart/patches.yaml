apiVersion: apps/v1
kind: StatefulSet
metadata: { name: cachectl-node }
spec:
  template:
    spec:
      containers:
        - name: node
          env:
            - { name: CACHECTL_WARM_RESTART, value: 'yes' }
            - { name: CACHECTL_DATA_DIR, value: /var/lib/cachectl-node }
          volumeMounts:
            - { name: data, mountPath: /var/lib/cachectl-node }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        # At least twice CACHECTL_MEMORY.
        resources: { requests: { storage: 1Gi } }
