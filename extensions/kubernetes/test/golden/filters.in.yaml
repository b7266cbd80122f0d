kind: HTTPRoute
metadata: { name: filters, namespace: shop }
spec:
  parentRefs: [{ name: edge }]
  hostnames: [shop.example.com]
  rules:
    - matches: [{ path: { value: /old } }]
      filters:
        - type: RequestRedirect
          requestRedirect: { scheme: https, path: { replacePrefixMatch: /new }, statusCode: 301 }
    - matches: [{ path: { value: /api } }]
      timeouts: { request: 1m30s, backendRequest: 500ms }
      retry: { attempts: 100, codes: [503] }
      filters:
        - { type: URLRewrite, urlRewrite: { hostname: inner.test, path: { replacePrefixMatch: / } } }
        - { type: RequestMirror, requestMirror: { backendRef: { name: web, port: 80 }, percent: 5 } }
        - { type: CORS, cors: { allowOrigins: ['*'], allowMethods: ['*'], allowCredentials: true } }
      backendRefs:
        - { name: web, port: 80, weight: 900000 }
        - name: web
          port: 80
          weight: 100000
          filters:
            - type: RequestHeaderModifier
              requestHeaderModifier: { set: [{ name: X-Canary, value: 'yes' }] }
---
kind: GRPCRoute
metadata: { name: orders, namespace: shop }
spec:
  parentRefs: [{ name: edge }]
  rules:
    - matches: [{ method: { service: shop.Orders } }, { method: { method: Check } }]
      backendRefs: [{ name: web, port: 80 }]
