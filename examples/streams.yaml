# TCP and TLS pass-through: two names on one port, and a database on another one.
#
#   raftway gateway start --name gw1 --stream-ports 8443,5432
#   raftway apply -f examples/streams.yaml --wait
kind: Stream
name: shop-tls
spec:
  port: 8443
  sni: [shop.example.com, .shop.test]
  upstream:
    targets:
      - { url: 'tcp://127.0.0.1:9443' }
---
kind: Stream
name: rest-tls
spec:
  port: 8443
  upstream:
    targets:
      - { url: 'tcp://127.0.0.1:9444' }
---
kind: Upstream
name: database
spec:
  balance: least-connections
  targets:
    - { url: 'tcp://127.0.0.1:15432' }
    - { url: 'tcp://127.0.0.1:15433' }
  health:
    active: { type: tcp }
---
kind: Stream
name: database
spec:
  port: 5432
  upstream: database
  proxyProtocol: v2
