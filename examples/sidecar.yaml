# Only gateways started with `--group stock` receive this API: the sidecars of one application.
kind: Api
name: stock-sidecar
spec:
  groups: [stock]
  routes: [{ path: /stock/ }]
  upstream: http://127.0.0.1:9000
