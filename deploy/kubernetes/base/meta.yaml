# The meta peers, which store the metadata. They find each other by pod name.
apiVersion: v1
kind: Service
metadata:
  name: cachectl-meta
  labels: { app.kubernetes.io/name: cachectl-meta }
spec:
  clusterIP: None
  # Peers must resolve each other before they can elect a leader.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: cachectl-meta }
  ports:
    - { name: peers, port: 7500 }
    - { name: http, port: 7580 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cachectl-meta
  labels: { app.kubernetes.io/name: cachectl-meta }
spec:
  serviceName: cachectl-meta
  replicas: 3
  # A new group needs all its peers to start.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: cachectl-meta }
  template:
    metadata:
      labels: { app.kubernetes.io/name: cachectl-meta }
    spec:
      # Service link variables would be mistaken for settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Otherwise a tainted machine counts as empty, and limits the others to one pod each.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app.kubernetes.io/name: cachectl-meta }
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: cachectl-meta }
      containers:
        - name: meta
          image: cachectl
          args: [meta, start]
          env:
            - name: CACHECTL_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: CACHECTL_PEERS
              value: >-
                cachectl-meta-0=cachectl-meta-0.cachectl-meta:7500,cachectl-meta-1=cachectl-meta-1.cachectl-meta:7500,cachectl-meta-2=cachectl-meta-2.cachectl-meta:7500
            # For cachectl sim capture.
            - name: CACHECTL_MACHINE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: CACHECTL_ZONE
              valueFrom:
                { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: CACHECTL_DATA_DIR, value: /data }
            - { name: CACHECTL_HTTP, value: '0.0.0.0:7580' }
            - { name: CACHECTL_INITIAL_NODES, value: '3' }
            - { name: CACHECTL_ADMIN_TOKEN_FILE, value: /etc/cachectl/tokens/admin-token }
            - { name: CACHECTL_METRICS_TOKEN_FILE, value: /etc/cachectl/tokens/metrics-token }
            - { name: CACHECTL_LOG_FORMAT, value: json }
            # For commands in the pod: kubectl exec cachectl-meta-0 -- cachectl status
            - { name: CACHECTL_META, value: 'cachectl-meta:7500' }
            - { name: HOME, value: /tmp }
          ports:
            - { name: peers, containerPort: 7500 }
            - { name: http, containerPort: 7580 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            failureThreshold: 60
          # Liveness does not require a leader: restarts would only endanger the quorum.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 5
            timeoutSeconds: 2
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tokens, mountPath: /etc/cachectl/tokens, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tokens
          secret: { secretName: cachectl-tokens }
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 2Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cachectl-meta
  labels: { app.kubernetes.io/name: cachectl-meta }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: cachectl-meta }
