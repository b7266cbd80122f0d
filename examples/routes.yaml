# Every way to match a path, a host and what else a request has. Which route wins never depends on the order here:
#
#   raftway explain GET http://shop.example.com/orders/7/items
kind: Upstream
name: shop
spec:
  balance: least-connections
  targets:
    - url: http://127.0.0.1:9000
      weight: 3
    - url: http://localhost:9000
      weight: 1
  retries: { attempts: 2 }
  keepAlive: { connectionsMax: 64, idleTimeout: 30s }
---
kind: Api
name: shop
spec:
  # The host itself, and every host below it.
  hosts: [.shop.example.com]
  routes:
    # The whole path and nothing else.
    - path: /health
      match: exact
      methods: [GET]
    # {name} is one segment, {name*} is the rest.
    - path: /orders/{id}/items
      match: template
    - path: /files/{path*}
      match: template
      rewrite: { prefix: /static/ }
    # RE2: linear time whatever the path.
    - path: ^/v[0-9]+/products/
      match: regex
      methods: [GET, HEAD]
    # Any text that begins so: /search, /search-by-name, /searching
    - path: /search
      match: text-prefix
      query:
        q: { present: true }
    # By whole segments, which is the default; what nothing above takes.
    - path: /
  upstream: shop
---
kind: Api
name: shop-partners
spec:
  # Only hosts below partners.example.com, not the host itself.
  hosts: ['*.partners.example.com']
  routes:
    - path: /orders/
      methods: [GET, POST]
      headers:
        content-type: { prefix: application/ }
    - path: /orders/
      headers:
        x-partner: { regex: '^[a-z]{3}-[0-9]+$' }
      # Decides between routes that are equally specific.
      priority: 10
  upstream:
    balance: ip-hash
    targets:
      - url: http://127.0.0.1:9000
    hostHeader: target
