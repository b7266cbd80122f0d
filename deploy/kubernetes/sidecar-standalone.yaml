# A gateway in the pod of an application, without a control plane. It follows the definitions in a ConfigMap. sidecar.yaml explains
# the probe and the order of shutdown.
apiVersion: v1
kind: ConfigMap
metadata:
  name: shop-gateway
data:
  shop.yaml: |
    kind: Api
    name: shop
    spec:
      routes: [{ path: / }]
      upstream: { targets: [{ url: 'http://127.0.0.1:3000' }] }
      plugins:
        rate-limit: { limits: [{ name: all, limit: 100, window: 1s }] }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: gateway
          image: raftway:0.1.0
          args:
            - gateway
            - start
            - --definitions=/etc/raftway/definitions
            - --workers=1
            - --data-dir=/var/lib/raftway/data
            - --ready-check=tcp://127.0.0.1:3000
            - --stop-delay=10s
            - --drain=10s
          ports: [{ name: http, containerPort: 8080 }]
          livenessProbe: { httpGet: { path: /healthz, port: 8081 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 2, timeoutSeconds: 5 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: definitions, mountPath: /etc/raftway/definitions, readOnly: true }
            - { name: gateway, mountPath: /var/lib/raftway }
        - name: shop
          image: shop:1
          lifecycle: { preStop: { sleep: { seconds: 22 } } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      volumes:
        - { name: definitions, configMap: { name: shop-gateway } }
        - { name: gateway, emptyDir: {} }
