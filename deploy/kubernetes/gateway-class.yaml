# Made by render.sh from chart/: change that. For the namespace raftway; docs/operate/kubernetes.md says how to begin.
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: raftway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
spec:
  controllerName: raftway.dev/gateway

