about: Looping, internal APIs, redirects, cached statuses, signatures and client certificates
targets:
  http://tickets.internal:8000: tickets
  http://fares.internal:8000: fares
  http://news.internal:8000: news
  http://cargo.internal:8000: cargo
  http://crew.internal:8000: crew
  http://alarm.internal:8000: alarm
losses:
  - apps/crew.json#client_certificates
  - apps/tickets.json#version_data.versions.Default.extended_paths.url_rewrites.3.rewrite_to
requests:
  - send: { url: 'http://gw.example/tickets/swap/a/b' }
    target: { name: tickets, url: /trips/b/a }
  - send: { url: 'http://gw.example/tickets/fare/3', headers: { authorization: seakey1 } }
    target: { name: fares, url: /by-zone/3 }
  - send: { url: 'http://gw.example/tickets/fare/3' }
    target: none
    response: { status: 401 }
    why: a loop runs the login of the API that it enters
  - send: { url: 'http://gw.example/tickets/fare/staff', headers: { authorization: seakey1 } }
    target: none
    response: { status: 403 }
  - send: { url: 'http://gw.example/prices/7', headers: { authorization: seakey1 } }
    target: { name: fares, url: /list/7 }
  - send: { url: 'http://gw.example/fares/list', headers: { authorization: seakey1 } }
    target: none
    response: { status: 404 }
  - send: { url: 'http://gw.example/tickets/short' }
    target: { name: tickets, url: /hidden }
  - send: { url: 'http://gw.example/tickets/hidden' }
    target: none
    response: { status: 403 }
  - send: { url: 'http://gw.example/tickets/lost' }
    target: none
    response: { status: 503 }
  - send: { url: 'http://gw.example/tickets/old' }
    target: none
    response: { status: 301, headers: { location: 'https://ferry.example/new' } }
  - send: { url: 'http://gw.example/tickets/seats' }
    reply: { headers: { x-debug: secret } }
    response: { status: 200, headers: { x-debug: null } }
    why: later versions of Tyk need no response_processors
  - send: { url: 'http://gw.example/tickets/seats.json' }
    reply: { headers: { x-debug: secret } }
    target: { url: /seats.json }
    response: { status: 200, headers: { x-debug: null } }
  - send: { method: POST, url: 'http://gw.example/tickets/7/photo', body: too large }
    target: none
    why: Tyk finds the path of an endpoint anywhere
  - send: { method: POST, url: 'http://gw.example/tickets/7/photo', body: ok }
    target: { url: /7/photo }
  - send: { url: 'http://gw.example/news/2' }
    target: { name: news }
  - send: { url: 'http://gw.example/news/2' }
    target: { name: news }
    why: 200 is not among the cached statuses
  - send: { url: 'http://gw.example/news/1' }
    reply: { status: 203 }
    target: { name: news }
  - send: { url: 'http://gw.example/news/1' }
    target: none
    response: { status: 203 }
  - send: { url: 'http://gw.example/cargo/1', headers: { authorization: seakey1 } }
    target: none
    response: { status: 401 }
  - send: { url: 'http://gw.example/crew/1' }
    target: none
    response: { status: 401 }
    why: Tyk checks client certificates in keyless APIs too
