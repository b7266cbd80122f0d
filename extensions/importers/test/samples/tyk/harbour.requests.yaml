about: A harbour with a domain, a blocked path above longer routes, keys with and without policies, and two equal targets
targets:
  http://berths.internal:8000/v3/: berths
  http://cranes.internal:8100: cranes
env: { PORT_DOMAIN: harbour.example }
losses:
  - apps/cranes.json#event_handlers
requests:
  - send:
      {
        url: 'http://api.harbour.example/berths/ships/7',
        headers:
          { x-port-key: port1f0c9a7be2d34c5d8e6f7a8b9c0d1e2f, user-agent: brig, x-trace: '1' },
      }
    target:
      {
        name: berths,
        url: /v3/ships/7,
        headers:
          {
            x-part: ships,
            x-harbour: north,
            x-agent: brig,
            x-trace: null,
            x-port-key: port1f0c9a7be2d34c5d8e6f7a8b9c0d1e2f,
          },
      }
    response: { status: 200 }
  - send:
      {
        url: 'http://api.harbour.example/berths/ships/7/crew',
        headers: { x-port-key: port1f0c9a7be2d34c5d8e6f7a8b9c0d1e2f },
      }
    target: none
    response: { status: 403 }
    why: the policy names the ships, and not what lies below them
  - send:
      {
        url: 'http://api.harbour.example/berths/moorings/3',
        headers: { x-port-key: 1f0c9a7be2d34c5d8e6f7a8b9c0d1e2f },
      }
    target: { name: berths, url: /v3/moorings/3 }
    response: { status: 200 }
  - send:
      {
        method: DELETE,
        url: 'http://api.harbour.example/berths/moorings/3',
        headers: { x-port-key: 1f0c9a7be2d34c5d8e6f7a8b9c0d1e2f },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.harbour.example/berths/crews',
        headers: { x-port-key: port2a1b3c4d5e6f708192a3b4c5d6e7f809 },
      }
    target: { name: berths, url: /v3/crews, headers: { x-harbour: south } }
    response: { status: 200 }
    why: rights of several policies add up
  - send:
      {
        url: 'http://api.harbour.example/berths/admin',
        headers: { x-port-key: port2a1b3c4d5e6f708192a3b4c5d6e7f809 },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.harbour.example/berths/ships/admin',
        headers: { x-port-key: port2a1b3c4d5e6f708192a3b4c5d6e7f809 },
      }
    target: none
    response: { status: 403 }
    why: a blocked path may stand anywhere, also where another endpoint has settings
  - send: { url: 'http://api.harbour.example/berths/ships/7/admin/x' }
    target: none
    response: { status: 403 }
    why: blocked before the login
  - send:
      {
        method: PUT,
        url: 'http://api.harbour.example/berths/admin',
        headers: { x-port-key: port2a1b3c4d5e6f708192a3b4c5d6e7f809 },
      }
    target: { name: berths, method: PUT, url: /v3/admin }
    response: { status: 200 }
  - send: { url: 'http://api.harbour.example/berths/tides' }
    target: { name: berths, url: /v3/tides }
    response: { status: 200 }
  - send: { url: 'http://api.harbour.example/berths/notice' }
    target: none
    response: { status: 200, body: closed on Sunday }
  - send:
      {
        url: 'http://api.harbour.example/berths/',
        headers: { x-port-key: port2a1b3c4d5e6f708192a3b4c5d6e7f809 },
      }
    target: { name: berths, url: /v3 }
    response: { status: 200 }
    why: the address of the target loses its final slash for the listen path itself
  - send: { url: 'http://other.example/berths/tides' }
    target: none
    response: { status: 404 }
  - send:
      {
        url: 'http://api.harbour.example/berths/crews',
        headers: { x-port-key: port3c4d5e6f708192a3b4c5d6e7f8091a2b },
      }
    target: { name: berths }
    response: { status: 200 }
  - send:
      {
        url: 'http://api.harbour.example/berths/crews',
        headers: { x-port-key: 3c4d5e6f708192a3b4c5d6e7f8091a2b },
      }
    target: { name: berths }
    response: { status: 200 }
  - send:
      {
        url: 'http://api.harbour.example/berths/crews',
        headers: { x-port-key: port3c4d5e6f708192a3b4c5d6e7f8091a2b },
      }
    target: none
    response: { status: 429 }
    why: all spellings of a key share its limit
  - send:
      {
        url: 'http://api.harbour.example/berths/crews',
        headers: { x-port-key: port4d5e6f708192a3b4c5d6e7f8091a2b3c },
      }
    target: none
    response: { status: 403 }
    why: the rights of the key name another API only
  - send: { url: 'http://gw.example/cranes/4', from: 10.20.3.4 }
    target: { name: cranes, url: /cranes/4, headers: { host: gw.example } }
    response: { status: 200 }
  - send: { url: 'http://gw.example/cranes/4', from: 203.0.113.9 }
    target: none
    response: { status: 403 }
