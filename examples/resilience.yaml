# Retries with a budget, time limits and a circuit breaker in front of two targets, one of which is not there.
#
#   raftway apply -f examples/resilience.yaml --wait
#   curl -i http://127.0.0.1:8080/ -H 'Host: orders.example.com'
#   curl http://127.0.0.1:8081/targets
kind: Upstream
name: orders
spec:
  targets:
    - url: http://127.0.0.1:9000
    - url: http://127.0.0.1:9999
  timeouts:
    connect: 1s
    request: 15s
  retries:
    attempts: 2
    statuses: [502, 503, 504]
    perTryTimeout: 4s
    backoff: { base: 25ms, max: 250ms }
    budget: { percent: 20, perSecond: 10 }
  breaker:
    failurePercent: 50
    requestsMin: 20
    openTime: 5s
---
kind: Api
name: orders
spec:
  hosts: [orders.example.com]
  routes:
    - path: /
    - path: /reports/
      timeouts: { request: 1m, firstByte: 1m }
  upstream: orders
