about: An api-umbrella.yml with a default host, bans, rewrites and a website
targets:
  http://data.internal: data
  http://site.internal: site
losses: [hosts.0.ssl_cert]
requests:
  - send: { url: 'https://api.agency.example/data/old/7' }
    target: { name: data, url: /v2/new/7 }
    response:
      {
        headers: { strict-transport-security: max-age=31536000, access-control-allow-origin: null },
      }
  - send: { url: 'https://other.example/reports/2026/may.CSV' }
    target: { name: data, url: /r/2026/may/as/CSV }
    why: the default host serves every other one, and an expression may match anywhere
  - send: { url: 'https://api.agency.example/data/admin/x' }
    target: none
    response: { status: 401, originalStatus: 403, headers: { access-control-allow-origin: '*' } }
  - send: { url: 'https://api.agency.example/data/admin%2Fx' }
    target: none
    why: API Umbrella decodes the path before it looks for a rule
  - send: { url: 'https://api.agency.example/data' }
    target: { name: site, url: /data }
  - send: { url: 'https://api.agency.example/data/x', from: 192.0.2.9 }
    target: none
    response: { status: 403 }
  - send: { url: 'https://api.agency.example/', headers: { user-agent: Scraper/1 } }
    target: none
    response: { status: 403 }
