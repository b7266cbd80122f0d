# A minimal API. The README pushes it to a follower.
kind: Api
name: hello
spec:
  hosts: [hello.example.com]
  routes: [{ path: / }]
  upstream: http://127.0.0.1:9000
