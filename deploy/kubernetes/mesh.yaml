# A service mesh: orders and payments call each other, and reports is refused. Each is a gateway group, and needs a Secret NAME-token.
# Their APIs are in mesh-apis.yaml. They need no Service objects. See docs/operate/kubernetes.md, "Service mesh".
apiVersion: v1
kind: Namespace
metadata: { name: services, labels: { pod-security.kubernetes.io/enforce: restricted } }
---
# Options that all sidecars share. The name of a gateway starts with that of its pod.
apiVersion: v1
kind: ConfigMap
metadata: { name: gateway-options, namespace: services }
data:
  RAFTWAY_CONTROL: https://raftway-0.raftway-nodes.raftway.svc:7400,https://raftway-1.raftway-nodes.raftway.svc:7400,https://raftway-2.raftway-nodes.raftway.svc:7400
  RAFTWAY_TOKEN_FILE: /etc/raftway/token/token
  RAFTWAY_DATA_DIR: /var/lib/raftway/data
  RAFTWAY_OUTBOUND: 127.0.0.1:4140
  RAFTWAY_DRAIN: 5s
---
# For the applications. Some clients read only one of the two spellings.
apiVersion: v1
kind: ConfigMap
metadata: { name: proxy-variables, namespace: services }
data:
  HTTP_PROXY: http://127.0.0.1:4140
  http_proxy: http://127.0.0.1:4140
  NO_PROXY: localhost,127.0.0.1,.svc,.cluster.local
  no_proxy: localhost,127.0.0.1,.svc,.cluster.local
---
# The example application. It serves one page on loopback, and calls another service from its start to its end.
apiVersion: v1
kind: ConfigMap
metadata: { name: example, namespace: services }
data:
  orders: hello from orders
  payments: hello from payments
  reports: hello from reports
  run.sh: |
    service=$1
    call() { echo "$1: $(wget -q -O - "http://$service/" 2>&1)"; }
    trap 'call "last call"; exit' TERM
    call 'first call'
    httpd -p 127.0.0.1:3000 -h /www
    while sleep 1; do call call; done
---
# The application listens on loopback, so other pods can reach it only through the mesh port.
apiVersion: apps/v1
kind: Deployment
metadata: { name: orders, namespace: services }
spec:
  replicas: 3
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  selector: { matchLabels: { app: orders } }
  template:
    metadata: { labels: { app: orders, raftway.dev/gateway: 'true' } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      initContainers:
        # A native sidecar: it starts before the application, and gets SIGTERM after the application has ended.
        - name: gateway
          restartPolicy: Always
          image: raftway:0.1.0
          # The sidecar advertises the pod's address. A rolling update waits until the application listens.
          args: [sidecar, orders, --app=3000, '--mesh=:4143']
          envFrom: [{ configMapRef: { name: gateway-options } }]
          resources: { requests: { cpu: 50m, memory: 64Mi } }
          # The application starts when calls work.
          startupProbe:
            httpGet: { path: '/readyz?exclude=application', port: 8081 }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe: { httpGet: { path: /healthz, port: 8081 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 2, timeoutSeconds: 5 }
          # Runs as soon as the pod is deleted. Callers stop choosing this replica, and the outbound port keeps working.
          lifecycle: { preStop: { exec: { command: [/usr/bin/raftway, gateway, drain] } } }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: data, mountPath: /var/lib/raftway }
      containers:
        # Replace this with your application.
        - name: orders
          image: busybox:1.37
          command: [sh, /example/run.sh, payments]
          envFrom: [{ configMapRef: { name: proxy-variables } }]
          # Time for the sidecar to leave, and for the calls in flight to finish.
          lifecycle: { preStop: { sleep: { seconds: 10 } } }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: example, mountPath: /example }
            - { name: example, mountPath: /www/index.html, subPath: orders }
      volumes:
        - { name: token, secret: { secretName: orders-token, defaultMode: 288 } }
        - { name: data, emptyDir: {} }
        - { name: example, configMap: { name: example } }
---
# The second service, with the same structure.
apiVersion: apps/v1
kind: Deployment
metadata: { name: payments, namespace: services }
spec:
  replicas: 3
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  selector: { matchLabels: { app: payments } }
  template:
    metadata: { labels: { app: payments, raftway.dev/gateway: 'true' } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      initContainers:
        - name: gateway
          restartPolicy: Always
          image: raftway:0.1.0
          args: [sidecar, payments, --app=3000, '--mesh=:4143']
          envFrom: [{ configMapRef: { name: gateway-options } }]
          resources: { requests: { cpu: 50m, memory: 64Mi } }
          startupProbe:
            httpGet: { path: '/readyz?exclude=application', port: 8081 }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe: { httpGet: { path: /healthz, port: 8081 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 2, timeoutSeconds: 5 }
          lifecycle: { preStop: { exec: { command: [/usr/bin/raftway, gateway, drain] } } }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: data, mountPath: /var/lib/raftway }
      containers:
        - name: payments
          image: busybox:1.37
          command: [sh, /example/run.sh, orders]
          envFrom: [{ configMapRef: { name: proxy-variables } }]
          lifecycle: { preStop: { sleep: { seconds: 10 } } }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: example, mountPath: /example }
            - { name: example, mountPath: /www/index.html, subPath: payments }
      volumes:
        - { name: token, secret: { secretName: payments-token, defaultMode: 288 } }
        - { name: data, emptyDir: {} }
        - { name: example, configMap: { name: example } }
---
# This service only makes calls, so it has no mesh port. It is not among the callers of payments, and gets 403.
apiVersion: apps/v1
kind: Deployment
metadata: { name: reports, namespace: services }
spec:
  replicas: 1
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  selector: { matchLabels: { app: reports } }
  template:
    metadata: { labels: { app: reports, raftway.dev/gateway: 'true' } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      initContainers:
        - name: gateway
          restartPolicy: Always
          image: raftway:0.1.0
          args: [sidecar, reports]
          envFrom: [{ configMapRef: { name: gateway-options } }]
          resources: { requests: { cpu: 50m, memory: 64Mi } }
          startupProbe:
            httpGet: { path: '/readyz?exclude=application', port: 8081 }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe: { httpGet: { path: /healthz, port: 8081 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 2, timeoutSeconds: 5 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: data, mountPath: /var/lib/raftway }
      containers:
        - name: reports
          image: busybox:1.37
          command: [sh, /example/run.sh, payments]
          envFrom: [{ configMapRef: { name: proxy-variables } }]
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: example, mountPath: /example }
            - { name: example, mountPath: /www/index.html, subPath: reports }
      volumes:
        - { name: token, secret: { secretName: reports-token, defaultMode: 288 } }
        - { name: data, emptyDir: {} }
        - { name: example, configMap: { name: example } }
