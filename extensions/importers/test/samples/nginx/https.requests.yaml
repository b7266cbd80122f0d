about: The usual ways to redirect to https, a site without TLS beside them, and one on loopback
targets:
  http://wiki:3000: wiki
  http://shop:3000: shop
  http://admin:3000: admin
losses: [https.conf:30, https.conf:41]
requests:
  - send: { url: 'http://wiki.example/a' }
    target: { name: wiki, url: /a }
  - send: { url: 'http://unknown.example/a' }
    target: { name: wiki }
  - send: { url: 'http://shop.example/a?b=1' }
    target: none
    response: { status: 301, headers: { location: 'https://shop.example/a?b=1' } }
  - send: { url: 'http://blog.example/a?b=1' }
    response: { status: 301, headers: { location: 'https://blog.example/a?b=1' } }
  - send: { url: 'http://old.example/a?b=1' }
    response: { status: 301, headers: { location: 'https://shop.example/a?b=1' } }
  - send: { url: 'https://blog.example/a' }
    target: { name: shop }
  - send: { url: 'http://both.example/a' }
    target: { name: shop, headers: { x-scheme: http } }
  - send: { url: 'https://both.example/a' }
    target: { name: shop, headers: { x-scheme: https } }
  - send: { url: 'https://both.example/blog' }
    response: { status: 301, headers: { location: 'https://blog.example/blog' } }
  - send: { url: 'http://admin.example/' }
    target: { name: admin }
  - send: { url: 'http://admin.example/', from: 198.51.100.7 }
    target: none
    response: { status: 403 }
    why: nginx served it on loopback only
