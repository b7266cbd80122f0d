about: APIs within each other, members in odd places, and keys without the file of their policies
targets: { 'http://site:80': site, 'http://hall:80': hall, 'http://bus:80': bus }
requests:
  - send: { url: 'http://gw.example/news', headers: { origin: 'https://www.town.example' } }
    reply: { status: 302, headers: { x-powered-by: site, location: 'http://site/a' } }
    response:
      headers:
        {
          x-town: 'yes',
          x-powered-by: null,
          location: 'http://site/a',
          access-control-allow-origin: 'https://www.town.example',
        }
    why: without versions Tyk ignores `expires`, and it reads `cors` as `CORS`
  - { send: { url: 'http://gw.example/a/PRIVATE' }, target: none }
  - {
      send: { url: 'http://gw.example/hall/files' },
      response: { status: 401 },
      why: the longer listen path wins,
    }
  - {
      send:
        { url: 'http://gw.example/hall/', headers: { authorization: key-of-the-mayor-000000001 } },
      target: { url: /v1 },
    }
  - {
      send:
        { url: 'http://gw.example/hall/a', headers: { authorization: key-of-the-mayor-000000001 } },
      target: { url: /v1/a },
    }
  - {
      send:
        { url: 'http://gw.example/hall/a', headers: { authorization: key-of-the-mayor-000000001 } },
      response: { status: 429 },
    }
  - {
      send:
        {
          url: 'http://gw.example/hall/files',
          headers: { authorization: key-of-a-clerk-00000000002 },
        },
      target: { name: hall },
    }
  - {
      send:
        { url: 'http://gw.example/hall/a', headers: { authorization: key-of-a-clerk-00000000002 } },
      response: { status: 403 },
    }
  - {
      send: { url: 'http://gw.example/office/a' },
      response: { status: 403 },
      why: no address is allowed,
    }
  - { send: { url: 'http://gw.example/old/a' }, response: { status: 403 } }
  - {
      send: { url: 'http://gw.example/bus/lines/7?x=1' },
      target: { url: '/line?n=7' },
      why: no group takes the query,
    }
  - {
      send: { url: 'http://gw.example/bus/stops/7?x=1', headers: { x-b: 2 } },
      target: { url: '/v2/stops/7?x=1' },
    }
  - {
      send: { url: 'http://gw.example/bus/stops/7', headers: { x-a: 1, x-b: 2 } },
      target: { url: /beta/7 },
    }
  - send:
      {
        method: POST,
        url: 'http://gw.example/bus/tickets',
        headers: { content-type: application/json },
        body: '{"n":2}',
      }
    target: { body: "{\"count\": 2}\n" }
  - send: { method: POST, url: 'http://gw.example/bus/tickets', body: 'more than the API allows' }
    response: { status: 413 }
