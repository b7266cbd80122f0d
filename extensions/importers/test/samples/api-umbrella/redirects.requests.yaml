about: Redirects of a host, and values that clients could not choose
targets:
  http://data.internal:80: data
losses:
  - apis.0.settings.headers.0
  - apis.0.settings.append_query_string
requests:
  - send: { url: 'http://api.agency.example:8080/docs/a/b?x=1' }
    response: { status: 301, headers: { location: 'https://api.agency.example/manual/b/a?x=1' } }
  - send: { url: 'http://api.agency.example/data/old/7?x=1' }
    target: none
    response: { status: 302, headers: { location: 'http://api.agency.example/data/7' } }
  - send: { url: 'http://api.agency.example/data/7?tenant=c&x=1', headers: { x-tenant: all } }
    target: { url: '/v2/7?x=1', headers: { x-tenant: null } }
