# A canary by header, and another by weight. A client that sends `x-canary: yes` gets the new version; of the others, one in
# twenty does.
#
#   raftway apply -f examples/canary.yaml --wait
#   curl -i http://127.0.0.1:8080/cart/ -H 'Host: cart.example.com' -H 'x-canary: yes'
kind: Upstream
name: cart-stable
spec:
  targets:
    - url: http://127.0.0.1:9000
      weight: 19
    - url: http://localhost:9000
      weight: 1
  hostHeader: target
---
kind: Upstream
name: cart-canary
spec:
  targets:
    - url: http://localhost:9000
  # The target sees its own name, so that its response shows which version was asked.
  hostHeader: target
---
kind: Api
name: cart
spec:
  hosts: [cart.example.com]
  routes:
    # More predicates are more specific: this one is tried first.
    - path: /cart/
      headers:
        x-canary: 'yes'
      upstream: cart-canary
    - path: /cart/
      upstream: cart-stable
