# An Upstream whose targets are watched: one of the two is not there, and no client notices.
#
#   raftway apply -f examples/health.yaml --wait
#   curl -i http://127.0.0.1:8080/ -H 'Host: watched.example.com'
#   curl http://127.0.0.1:8081/targets
kind: Upstream
name: watched
spec:
  targets:
    - url: http://127.0.0.1:9000
    - url: http://127.0.0.1:9999
  health:
    active:
      type: tcp
      interval: 1s
      unhealthyAfter: 2
    passive:
      failuresInRow: 3
    slowStart: 10s
---
kind: Api
name: watched
spec:
  hosts: [watched.example.com]
  routes:
    - path: /
  upstream: watched
