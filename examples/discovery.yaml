# Targets that are found by DNS: the addresses of `localhost`, looked up as this machine does. A change of what the name means
# is followed without a change here.
#
#   raftway apply -f examples/discovery.yaml --wait
#   curl -i http://127.0.0.1:8080/ -H 'Host: found.example.com'
#   curl http://127.0.0.1:8081/targets
kind: Upstream
name: found
spec:
  discover:
    port: 9000
    dns: { name: localhost, family: ipv4 }
  # While nothing is found.
  targets:
    - url: http://127.0.0.1:9000
---
kind: Api
name: found
spec:
  hosts: [found.example.com]
  routes:
    - path: /
  upstream: found
