# The proxies. Non-cluster clients connect to cachectl:6379.
apiVersion: v1
kind: Service
metadata:
  name: cachectl
  labels: { app.kubernetes.io/name: cachectl-proxy }
spec:
  selector: { app.kubernetes.io/name: cachectl-proxy }
  ports:
    - { name: clients, port: 6379, targetPort: clients }
    - { name: http, port: 7680, targetPort: http }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cachectl-proxy
  labels: { app.kubernetes.io/name: cachectl-proxy }
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: cachectl-proxy }
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: cachectl-proxy }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: cachectl-proxy }
      containers:
        - name: proxy
          image: cachectl
          args: [proxy, start]
          env:
            - { name: CACHECTL_LISTEN, value: '0.0.0.0:6379' }
            - name: CACHECTL_ANNOUNCE_HOST
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - {
                name: CACHECTL_META,
                value: 'cachectl-meta-0.cachectl-meta:7500,cachectl-meta-1.cachectl-meta:7500,cachectl-meta-2.cachectl-meta:7500',
              }
            # For cachectl sim capture.
            - name: CACHECTL_MACHINE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: CACHECTL_ZONE
              valueFrom:
                { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: CACHECTL_MAX_INPUT, value: 64mb }
            - { name: CACHECTL_MAX_UNREAD, value: 64mb }
            - { name: CACHECTL_HTTP, value: '0.0.0.0:7680' }
            - { name: CACHECTL_META_TOKEN_FILE, value: /etc/cachectl/tokens/admin-token }
            - { name: CACHECTL_METRICS_TOKEN_FILE, value: /etc/cachectl/tokens/metrics-token }
            - { name: CACHECTL_LOG_FORMAT, value: json }
            - { name: HOME, value: /tmp }
          ports:
            - { name: clients, containerPort: 6379 }
            - { name: http, containerPort: 7680 }
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # Wait until the Service has stopped routing to this pod.
            preStop:
              exec: { command: [sleep, '3'] }
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tokens, mountPath: /etc/cachectl/tokens, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tokens
          secret: { secretName: cachectl-tokens }
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cachectl-proxy
  labels: { app.kubernetes.io/name: cachectl-proxy }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app.kubernetes.io/name: cachectl-proxy }
