kind: Gateway
metadata: { name: many, namespace: shop }
spec:
  gatewayClassName: raftway
  allowedListeners: { namespaces: { from: Same } }
  listeners:
    - { name: any, port: 80, protocol: HTTP }
    - { name: isolated, port: 80, protocol: HTTP, hostname: '*.inner.test' }
    - { name: no-certificate, port: 443, protocol: HTTPS }
    - { name: tls, port: 8443, protocol: TLS, tls: { mode: Passthrough } }
    - { name: tcp, port: 5432, protocol: TCP }
    - { name: udp, port: 53, protocol: UDP }
---
kind: ListenerSet
metadata: { name: more, namespace: shop }
spec:
  parentRef: { name: many }
  listeners:
    - { name: extra, port: 8080, protocol: HTTP }
    - { name: taken, port: 5432, protocol: HTTP }
---
kind: HTTPRoute
metadata: { name: web, namespace: shop }
spec:
  parentRefs: [{ name: many, sectionName: any }, { kind: ListenerSet, name: more, port: 8080 }]
  rules: [{ backendRefs: [{ name: web, port: 80 }] }]
---
kind: TLSRoute
metadata: { name: tls, namespace: shop }
spec:
  parentRefs: [{ name: many }]
  hostnames: ['*.example.com']
  rules: [{ backendRefs: [{ name: web, port: 80 }] }]
---
kind: TCPRoute
metadata: { name: older, namespace: shop }
spec:
  parentRefs: [{ name: many }]
  rules: [{ backendRefs: [{ name: web, port: 80, weight: 3 }, { name: gone, port: 80 }] }]
---
kind: TCPRoute
metadata: { name: newer, namespace: shop }
spec:
  parentRefs: [{ name: many }]
  rules: [{ backendRefs: [{ name: web, port: 80 }] }]
