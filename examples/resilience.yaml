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
    connectMs: 1000
    requestMs: 15000
  retries:
    attempts: 2
    statuses: [502, 503, 504]
    perTryMs: 4000
    backoff: { baseMs: 25, maxMs: 250 }
    budget: { percent: 20, perSecond: 10 }
  breaker:
    failurePercent: 50
    requestsMin: 20
    openMs: 5000
---
kind: Api
name: orders
spec:
  hosts: [orders.example.com]
  routes:
    - path: /
    - path: /reports/
      timeouts: { requestMs: 60000, firstByteMs: 60000 }
  upstream: orders
