about: Headers from templates, credentials for the target, and rewrites beside each other
targets:
  http://weather.internal:8080: weather
  http://tides.internal:8080: tides
losses:
  - apis.data.0.settings.headers.2
  - apis.data.0.rewrites.2
  - apis.data.0.rewrites.3
  - apis.data.1.settings.pass_api_key_query_param
  - apis.data.1.backend_host
requests:
  - send: { url: 'http://api.sky.example/weather/today', headers: { x-trace: 7/8 } }
    reply: { headers: { x-powered-by: clouds } }
    target:
      name: weather
      url: '/w/today?units=metric'
      headers:
        { x-region: north, x-trace: a-7/8-b, x-odd: null, authorization: 'Basic c2t5OmJsdWU=' }
    response: { status: 200, headers: { x-source: sky, x-powered-by: null } }
  - send:
      { url: 'http://api.sky.example/weather/today', headers: { x-region: south, x-empty: full } }
    target: { headers: { x-region: south, x-empty: null } }
  - send: { url: 'http://api.sky.example/weather/stations/7/now?lang=en' }
    target: { url: '/now?station=7' }
    why: a rewritten address has its own query only
  - send: { url: 'http://api.sky.example/weather/old-map/x?lang=en' }
    target: { url: '/w/archive/map/x?lang=en&units=metric' }
  - send: { url: 'http://api.sky.example/tides/radar?zone=5' }
    target: { name: tides, url: /radar/5, headers: { host: api.sky.example } }
  - send: { url: 'http://api.sky.example/tides/radar' }
    target: { name: tides, url: /radar }
