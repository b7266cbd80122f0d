# Made by render.sh from chart/: change that. For the namespace raftway; docs/operate/kubernetes.md says how to begin.
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: raftway-gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
spec:
  updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 1 } }
  selector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: gateway
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: gateway
    spec:
      serviceAccountName: raftway-gateway
      enableServiceLinks: false
      terminationGracePeriodSeconds: 50
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: gateway
          image: raftway:0.1.0
          args:
            - gateway
            - start
            - --name=$(POD_NAME)
            - --group=default
            - --control=https://raftway-0.raftway-nodes.raftway.svc:7400,https://raftway-1.raftway-nodes.raftway.svc:7400,https://raftway-2.raftway-nodes.raftway.svc:7400,https://raftway-3.raftway-nodes.raftway.svc:7400,https://raftway-4.raftway-nodes.raftway.svc:7400
            - --token-file=/etc/raftway/token/token
            - --data-dir=/var/lib/raftway/data
            - --http=0.0.0.0:8080
            - --https=0.0.0.0:8443
            - --status=0.0.0.0:8081
            - --forget-after=3m
            - --stop-delay=10s
            - --drain=30s
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: RAFTWAY_WORKERS, value: "1" }
          ports:
            - {"containerPort":8080,"hostPort":80,"name":"http"}
            - {"containerPort":8443,"hostPort":443,"name":"https"}
            - { name: status, containerPort: 8081 }
          livenessProbe:
            httpGet: { path: /healthz, port: status }
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: status }
            periodSeconds: 1
            timeoutSeconds: 5
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/raftway }
            - { name: tmp, mountPath: /tmp }
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
      volumes:
        # The last config survives a restart of the container. A new pod gets it from a node.
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        - name: token
          secret: { secretName: raftway-gateway, defaultMode: 288 }
