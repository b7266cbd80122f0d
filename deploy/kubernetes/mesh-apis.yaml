# The APIs for mesh.yaml. These are definitions for Raftway: raftway apply -f mesh-apis.yaml
kind: Api
name: orders-service
spec:
  groups: [orders]
  callers: [payments]
  routes: [{ path: / }]
  upstream: app
---
kind: Api
name: payments-service
spec:
  groups: [payments]
  callers: [orders]
  routes: [{ path: / }]
  upstream: app
