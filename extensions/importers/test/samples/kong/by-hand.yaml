_format_version: '3.0'
_info: { defaults: { service: { port: 8080 } } }
upstreams:
  - name: Pool
    targets: [{ target: 'big:80', weight: 60000 }, { target: 'big:80', weight: 50000 }]
services:
  - { name: chat, url: 'ws://chat/socket', routes: [{ paths: [/chat], priority: 0 }] }
  - {
      name: pool,
      url: 'http://Pool',
      routes: [{ paths: ['~^\/pool\/(v1|v2)', '/events/*/open', '/users/{id}'] }],
    }
  - { name: closed, url: 'http://web:80', routes: [{ paths: [/closed] }], plugins: [{ name: jwt }] }
  - name: web
    url: http://web:80
    routes: [{ paths: [/] }]
    plugins:
      - name: cors
        config:
          origins: ['https://shop.example/', 'localhost:3000', 'https://.*\.shop\.example']
          headers: ['Accept, Content-Type']
          exposed_headers: ['*']
          max_age: 864000
      - name: request-transformer
        config:
          remove: { headers: [x-role] }
          add: { headers: ['X-Role:guest', 'X-Site:shop', 'X-Url:http://a.example:81/b'] }
          replace: { headers: ['x-site:shop'] }
  - name: db
    url: tcp://db:5432
    routes: [{ protocols: [tcp], sources: [], destinations: [{ port: 5432 }] }]
plugins:
  - { name: request-size-limiting }
