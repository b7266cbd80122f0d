# The APIs for mesh.yaml. These are definitions for Raftway: raftway apply -f mesh-apis.yaml
kind: Api
name: orders-service
spec:
  groups: [orders]
  callers: [payments]
  routes: [{ path: / }]
  upstream: http://127.0.0.1:3000
---
kind: Api
name: payments-service
spec:
  groups: [payments]
  callers: [orders]
  routes: [{ path: / }]
  upstream: http://127.0.0.1:3000
