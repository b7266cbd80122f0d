# A canary: a client that sends `x-canary: yes` or has the cookie gets the next version; of the others, one client in twenty. Each
# client stays with its version. One request in ten is copied to a shadow, whose responses are dropped.
#
#   raftway apply -f examples/split.yaml --wait
#   curl -i http://127.0.0.1:8080/basket/ -H 'Host: basket.example.com' -H 'x-canary: yes'
kind: Upstream
name: basket
spec:
  targets:
    - url: http://127.0.0.1:9000
  sticky: { cookie: { name: route } }
---
kind: Upstream
name: basket-next
spec:
  targets:
    - url: http://localhost:9000
  # The target sees its own name, so that its response shows which version was asked.
  hostHeader: target
---
kind: Api
name: basket
spec:
  hosts: [basket.example.com]
  routes:
    - path: /basket/
      split:
        branches:
          - upstream: basket-next
            when: { headers: { x-canary: 'yes' } }
          - upstream: basket-next
            when: { cookies: { canary: { present: true } } }
            weight: 5
          - upstream: basket
            weight: 95
        on: { client: true }
      mirror: { upstream: basket-next, percent: 10 }
