# One Upstream and one Api that sends requests to it. `raftway dev` runs a target on port 9000 that responds with what
# it was asked, so that you can see what a gateway does:
#
#   raftway apply -f examples/petstore.yaml --wait
#   curl -i http://127.0.0.1:8080/pets/7 -H 'Host: api.example.com'
kind: Upstream
name: pets
spec:
  balance: round-robin
  targets:
    - url: http://127.0.0.1:9000
  timeouts:
    connect: 1s
    firstByte: 5s
---
kind: Api
name: petstore
labels:
  team: pets
spec:
  hosts: [api.example.com]
  routes:
    # By whole segments: /pets and /pets/7, but not /petshop. The target is asked for /v2/7.
    - path: /pets/
      rewrite: { prefix: /v2/ }
    # Only to be read.
    - path: /owners/
      methods: [GET, HEAD]
  upstream: pets
