# Each fault stays within its rule, and requests that match the rule fail.
kind: HTTPRoute
metadata: { name: first, namespace: shop }
spec:
  parentRefs: [{ name: edge }, { name: edge, sectionName: none }, { name: of-others }]
  rules:
    - { matches: [{ path: { value: /a } }], backendRefs: [{ name: web, port: 80 }, { name: gone, port: 80 }] }
    - { matches: [{ path: { type: RegularExpression, value: '/(' } }], backendRefs: [{ name: web, port: 80 }] }
---
kind: HTTPRoute
metadata: { name: shadowed, namespace: other }
spec:
  parentRefs: [{ name: edge, namespace: shop }]
  rules: [{ matches: [{ path: { value: /a/ } }], backendRefs: [{ name: web, namespace: shop, port: 80 }] }]
---
kind: HTTPRoute
metadata: { name: template, namespace: shop }
spec:
  parentRefs: [{ name: edge }]
  rules:
    - matches: [{ path: { value: /template } }]
      filters:
        - type: RequestHeaderModifier
          requestHeaderModifier: { set: [{ name: X-A, value: '{{secret.of-admins}}' }] }
      backendRefs: [{ name: web, port: 80 }]
