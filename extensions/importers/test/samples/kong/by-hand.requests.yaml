about: What people write by hand, and Kong accepts
targets: { 'http://chat:80': chat, 'http://big:80': pool, 'http://web:80': web }
requests:
  - { send: { url: 'http://gw.example/chat/7' }, target: { name: chat, url: /socket/7 } }
  - { send: { url: 'http://gw.example/pool/v2/7' }, target: { name: pool, url: /7 } }
  - {
      send: { url: 'http://gw.example/events/7/open' },
      target: { name: web },
      why: an asterisk is plain text,
    }
  - {
      send: { url: 'http://gw.example/closed' },
      response: { status: 401 },
      why: nobody has a key for tokens,
    }
  - send:
      {
        url: 'http://gw.example/a',
        headers: { origin: 'https://shop.example', x-role: admin, x-site: other },
      }
    target:
      {
        headers:
          { x-role: guest, x-site: shop, x-url: 'http://a.example:81/b', x-forwarded-prefix: / },
      }
    response: { headers: { access-control-allow-origin: 'https://shop.example' } }
  - send: { url: 'http://gw.example/a', headers: { origin: 'http://localhost:3000' } }
    response: { headers: { access-control-allow-origin: 'http://localhost:3000' } }
  - send: { url: 'http://gw.example/a', headers: { origin: 'https://eu.shop.example' } }
    response: { headers: { access-control-allow-origin: 'https://eu.shop.example' } }
  - send: { url: 'http://gw.example/a', headers: { origin: 'https://eu.shop.example.net' } }
    response: { headers: { access-control-allow-origin: null } }
