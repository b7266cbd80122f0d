about: Versions that are definitions of their own, a plugin, and passwords
targets:
  http://fair.internal:1: one
  http://fair.internal:2: two
losses:
  - apps/plug.json#x-tyk-api-gateway.middleware.global.prePlugins.0
  - apps/stall.json#x-tyk-api-gateway.server.authentication.securitySchemes.b
requests:
  - send: { url: 'http://gw.example/fair/a' }
    target: { name: one, url: /a }
    response: { status: 200 }
  - send: { url: 'http://gw.example/fair/a?ver=v2' }
    target: { name: two, url: '/a?ver=v2' }
    response: { status: 200 }
  - send: { url: 'http://gw.example/fair/a?ver=v1' }
    target: { name: one }
    response: { status: 200 }
  - send: { url: 'http://gw.example/fair/a?ver=v3' }
    target: none
    response: { status: 403 }
  - send: { url: 'http://gw.example/fair2/a' }
    target: none
    response: { status: 404 }
  - send: { url: 'http://gw.example/plug/a' }
    target: none
    response: { status: 503 }
  - send: { url: 'http://gw.example/stalls/a' }
    target: none
    response: { status: 401 }
