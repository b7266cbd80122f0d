# Two applications with a gateway in each pod, a public gateway and an internal one. Each is its own gateway group, and needs a
# Secret NAME-token. Their APIs are in sidecar-apis.yaml. See docs/operate/kubernetes.md, "Gateway as a sidecar".
apiVersion: v1
kind: Namespace
metadata: { name: store, labels: { pod-security.kubernetes.io/enforce: restricted } }
---
# Options that all four groups share. The name of a gateway is that of its pod.
apiVersion: v1
kind: ConfigMap
metadata: { name: gateway-options, namespace: store }
data:
  RAFTWAY_CONTROL: https://raftway-0.raftway-nodes.raftway.svc:7400,https://raftway-1.raftway-nodes.raftway.svc:7400,https://raftway-2.raftway-nodes.raftway.svc:7400
  RAFTWAY_TOKEN_FILE: /etc/raftway/token/token
  RAFTWAY_DATA_DIR: /var/lib/raftway/data
  RAFTWAY_WORKERS: '1'
  # After SIGTERM, keep serving until the Service has dropped the pod. Then finish the requests in flight.
  RAFTWAY_STOP_DELAY: 10s
  RAFTWAY_DRAIN: '10s'
  # A pod that is lost with its machine never returns.
  RAFTWAY_FORGET_AFTER: 3m
---
# The responses of the two example applications.
apiVersion: v1
kind: ConfigMap
metadata: { name: pages, namespace: store }
data: { shop: "hello from shop\n", cart: "hello from cart\n" }
---
# The application listens on loopback, so clients can reach it only through the gateway. The gateway is a regular container: a
# native sidecar gets SIGTERM only after the application has ended, and would respond with 502 on open connections until then.
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop, namespace: store }
spec:
  replicas: 2
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop, raftway.dev/gateway: 'true' } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: gateway
          image: raftway:0.1.0
          args: [gateway, start, --group=shop, '--ready-check=tcp://127.0.0.1:3000']
          envFrom: [{ configMapRef: { name: gateway-options } }]
          livenessProbe: { httpGet: { path: /healthz, port: 8081 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 2, timeoutSeconds: 5 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: data, mountPath: /var/lib/raftway }
        # Replace this with your application.
        - name: shop
          image: busybox:1.37
          command: [sh, -c, 'httpd -p 127.0.0.1:3000 -h /www; trap exit TERM; sleep 365d & wait']
          # Longer than the stop delay plus the drain time, so that the application outlives its gateway.
          lifecycle: { preStop: { sleep: { seconds: 22 } } }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts: [{ name: pages, mountPath: /www/index.html, subPath: shop }]
      volumes:
        - { name: token, secret: { secretName: shop-token, defaultMode: 288 } }
        - { name: data, emptyDir: {} }
        - { name: pages, configMap: { name: pages } }
---
apiVersion: v1
kind: Service
metadata: { name: shop, namespace: store }
spec: { selector: { app: shop }, ports: [{ port: 80, targetPort: 8080 }] }
---
# The second application, with the same structure.
apiVersion: apps/v1
kind: Deployment
metadata: { name: cart, namespace: store }
spec:
  replicas: 2
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  selector: { matchLabels: { app: cart } }
  template:
    metadata: { labels: { app: cart, raftway.dev/gateway: 'true' } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: gateway
          image: raftway:0.1.0
          args: [gateway, start, --group=cart, '--ready-check=tcp://127.0.0.1:3000']
          envFrom: [{ configMapRef: { name: gateway-options } }]
          livenessProbe: { httpGet: { path: /healthz, port: 8081 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 2, timeoutSeconds: 5 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: data, mountPath: /var/lib/raftway }
        - name: cart
          image: busybox:1.37
          command: [sh, -c, 'httpd -p 127.0.0.1:3000 -h /www; trap exit TERM; sleep 365d & wait']
          lifecycle: { preStop: { sleep: { seconds: 22 } } }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts: [{ name: pages, mountPath: /www/index.html, subPath: cart }]
      volumes:
        - { name: token, secret: { secretName: cart-token, defaultMode: 288 } }
        - { name: data, emptyDir: {} }
        - { name: pages, configMap: { name: pages } }
---
apiVersion: v1
kind: Service
metadata: { name: cart, namespace: store }
spec: { selector: { app: cart }, ports: [{ port: 80, targetPort: 8080 }] }
---
# The gateway for the internet. To expose it, give its Service the type LoadBalancer.
apiVersion: apps/v1
kind: Deployment
metadata: { name: public, namespace: store }
spec:
  replicas: 1
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  selector: { matchLabels: { app: public } }
  template:
    metadata: { labels: { app: public, raftway.dev/gateway: 'true' } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: gateway
          image: raftway:0.1.0
          args: [gateway, start, --group=public]
          envFrom: [{ configMapRef: { name: gateway-options } }]
          livenessProbe: { httpGet: { path: /healthz, port: 8081 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 2, timeoutSeconds: 5 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: data, mountPath: /var/lib/raftway }
      volumes:
        - { name: token, secret: { secretName: public-token, defaultMode: 288 } }
        - { name: data, emptyDir: {} }
---
apiVersion: v1
kind: Service
metadata: { name: public, namespace: store }
spec: { selector: { app: public }, ports: [{ port: 80, targetPort: 8080 }] }
---
# The gateway for your own network.
apiVersion: apps/v1
kind: Deployment
metadata: { name: internal, namespace: store }
spec:
  replicas: 1
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  selector: { matchLabels: { app: internal } }
  template:
    metadata: { labels: { app: internal, raftway.dev/gateway: 'true' } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: gateway
          image: raftway:0.1.0
          args: [gateway, start, --group=internal]
          envFrom: [{ configMapRef: { name: gateway-options } }]
          livenessProbe: { httpGet: { path: /healthz, port: 8081 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 2, timeoutSeconds: 5 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: data, mountPath: /var/lib/raftway }
      volumes:
        - { name: token, secret: { secretName: internal-token, defaultMode: 288 } }
        - { name: data, emptyDir: {} }
---
apiVersion: v1
kind: Service
metadata: { name: internal, namespace: store }
spec: { selector: { app: internal }, ports: [{ port: 80, targetPort: 8080 }] }
