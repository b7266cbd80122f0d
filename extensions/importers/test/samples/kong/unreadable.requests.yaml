about: Values that cannot be said here are named, and open nothing
targets: { 'http://app:80': app }
losses:
  - services.0.routes.0.plugins.0
  - services.0.routes.1.plugins.0
  - services.0.routes.2.plugins.0
  - services.0.routes.3
  - services.0.routes.4
  - services.0.routes.5.plugins.0
  - services.0.routes.6.plugins.0
  - services.0.routes.6.plugins.1
  - services.0.routes.6.plugins.2
  - services.0.routes.7.plugins.0
  - services.0.routes.8
requests:
  - { send: { url: 'http://gw.example/users/7' }, target: { url: '/?id=7' } }
  - {
      send: { url: 'http://gw.example/users/me' },
      response: { status: 503 },
      why: only templates have parameters,
    }
  - { send: { url: 'http://gw.example/year' }, response: { status: 503 } }
  - { send: { url: 'http://gw.example//year' }, target: none, why: Kong merges slashes }
  - { send: { url: 'http://gw.example/bots' }, response: { status: 503 } }
  - { send: { url: 'http://gw.example/networks' }, response: { status: 503 } }
  - { send: { url: 'http://gw.example/host' }, response: { status: 503 } }
  - { send: { url: 'http://gw.example/header', headers: { x-v: new } }, response: { status: 503 } }
  - { send: { url: 'http://gw.example/kafka' }, response: { status: 503 } }
  - send:
      {
        url: 'http://gw.example/values',
        headers: { x-user: forged, x-old: forged, origin: 'https://a.test' },
      }
    target: { headers: { x-user: null, x-token: null } }
    response: { status: 200, headers: { x-new: null, access-control-allow-origin: null } }
  - { send: { url: 'http://gw.example/advanced' }, response: { status: 200 } }
  - { send: { url: 'http://gw.example/advanced' }, response: { status: 429 } }
  - { send: { url: 'http://gw.example/other' }, response: { status: 200 } }
