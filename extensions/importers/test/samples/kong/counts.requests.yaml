about: Each plugin that limits requests has one count, on however many paths it runs
targets:
  {
    'http://search:80': search,
    'http://mail:80': mail,
    'http://maps:80': maps,
    'http://news:80': news,
  }
requests:
  - { send: { url: 'http://gw.example/find/1' }, response: { status: 200 } }
  - { send: { url: 'http://gw.example/lookup' }, response: { status: 200 } }
  - {
      send: { url: 'http://gw.example/finder' },
      response: { status: 429 },
      why: all paths of a route count together,
    }
  - {
      send: { url: 'http://gw.example/browse' },
      response: { status: 200 },
      why: an equal plugin has its own count,
    }
  - { send: { url: 'http://one.example/mail' }, response: { status: 200 } }
  - {
      send: { url: 'http://two.example/mail' },
      response: { status: 429 },
      why: the service became two Apis,
    }
  - send:
      url: 'http://gw.example/maps'
      headers:
        {
          apikey: key-of-ada,
          x-consumer-id: forged,
          x-consumer-custom-id: forged,
          x-anonymous-consumer: forged,
        }
    target:
      headers:
        {
          x-consumer-id: 7d4c0d0e-0000-4000-8000-000000000001,
          x-consumer-custom-id: null,
          x-anonymous-consumer: null,
        }
  - {
      send: { url: 'http://gw.example/maps', headers: { apikey: key-of-ada } },
      response: { status: 429 },
    }
  - {
      send: { url: 'http://gw.example/news', headers: { apikey: key-of-ada } },
      response: { status: 200 },
    }
  - {
      send: { url: 'http://gw.example/news', headers: { apikey: key-of-ada } },
      response: { status: 200 },
    }
  - {
      send: { url: 'http://gw.example/news', headers: { apikey: key-of-ada } },
      response: { status: 429 },
    }
  - {
      send: { url: 'http://gw.example/news', headers: { apikey: key-of-bob } },
      response: { status: 200 },
    }
  - {
      send: { url: 'http://gw.example/maps', headers: { apikey: key-of-bob } },
      response: { status: 429 },
    }
  - {
      send: { url: 'http://gw.example/maps', headers: { apikey: key-of-eve } },
      response: { status: 403 },
    }
  - {
      send: { url: 'http://gw.example/maps', from: 10.1.1.1, headers: { apikey: key-of-eve } },
      response: { status: 200 },
    }
