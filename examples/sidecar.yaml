# Only the sidecars of the service stock receive this API: raftway sidecar stock --app 9000
kind: Api
name: stock-sidecar
spec:
  groups: [stock]
  callers: [web]
  routes: [{ path: / }]
  upstream: app
# To publish it, add the group of the edge gateways to callers: [web, default].
# Then give an API of that group this upstream: { discover: { group: stock } }
