about: A template for the Docker image, with the paths and headers that services behind it want
targets:
  http://app:3000: app
  http://auth:4000: auth
env: { APP_HOST: app, PORT: '8080' }
requests:
  - send: { url: 'http://www.shop.example/a?b=1' }
    response: { status: 301, headers: { location: 'http://shop.example/a?b=1' } }
  - send:
      { method: PUT, url: 'http://a.example/x?y=1', headers: { content-type: text/csv }, body: a }
    target:
      {
        name: app,
        headers: { content-type: text/csv, x-original-method: PUT, x-forwarded-uri: /x },
      }
  - send: { url: 'http://a.example/auth/login?next=1' }
    target: { name: auth, url: '/login?next=1', headers: { x-original-uri: '/auth/login?next=1' } }
  - send: { url: 'http://a.example/files/a.txt?v=2' }
    target: { name: auth, url: '/a.txt?v=2' }
  - send: { url: 'http://a.example/mirror/a?v=2' }
    target: { name: auth, method: POST, url: '/copy/mirror/a?v=2' }
  - send: { url: 'http://a.example/staff' }
    response: { status: 301, headers: { location: 'http://a.example/staff/' } }
  - send: { url: 'http://a.example/pages/1', headers: { x-tenant: a } }
    reply: { body: of-a }
  - send: { url: 'http://a.example/pages/1', headers: { x-tenant: b } }
    reply: { body: of-b }
    response: { body: of-b }
    why: the key of the cache has the tenant
  - send: { url: 'http://a.example/private/x' }
    target: none
    response: { status: 404 }
  - send: { url: 'http://a.example/favicon.ico' }
    target: none
    response: { status: 404 }
  - send: { url: 'http://a.example/health' }
    response: { status: 200, headers: { content-type: application/json }, body: '{"status":"ok"}' }
