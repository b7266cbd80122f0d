kind: Secret
metadata: { name: backend, namespace: shop }
data: { value: b3du }
---
kind: RoutePlugins
metadata: { name: own, namespace: shop }
spec:
  plugins:
    key-auth: {}
    headers: { request: { set: { X-Key: '{{secret.backend}}' } } }
---
kind: RoutePlugins
metadata: { name: borrowed, namespace: other }
spec: { plugins: { headers: { request: { set: { X-Key: '{{secret.backend}}' } } } } }
---
kind: RoutePlugins
metadata: { name: misspelt, namespace: shop }
spec: { plugins: { key-auht: {} } }
---
kind: HTTPRoute
metadata: { name: guarded, namespace: shop }
spec:
  parentRefs: [{ name: edge }]
  rules:
    - matches: [{ path: { value: /own } }]
      filters: [{ type: ExtensionRef, extensionRef: { group: raftway.dev, kind: RoutePlugins, name: own } }]
      backendRefs: [{ name: web, port: 80 }]
    - matches: [{ path: { value: /misspelt } }]
      filters: [{ type: ExtensionRef, extensionRef: { group: raftway.dev, kind: RoutePlugins, name: misspelt } }]
      backendRefs: [{ name: web, port: 80 }]
    - matches: [{ path: { value: /missing } }]
      filters: [{ type: ExtensionRef, extensionRef: { group: raftway.dev, kind: RoutePlugins, name: missing } }]
      backendRefs: [{ name: web, port: 80 }]
