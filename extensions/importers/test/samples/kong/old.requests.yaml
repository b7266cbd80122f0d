about: An old format, with lists of their own, expressions without a mark, and old names of fields
targets:
  http://shop:8000: shop
  http://info:8000: info
requests:
  - send: { url: 'http://a.example/orders/7' }
    target: { name: shop, url: /base/orders/7, headers: { x-order: '7' } }
  - send: { url: 'http://a.example/orders/7/x' }
    target: none
    response: { status: 404 }
  - send: { url: 'http://a.example/files/ab' }
    target: { name: shop, url: /base }
  - send: { url: 'http://a.example/files/ab/7' }
    target: { name: shop, url: /base/7 }
  - send: { url: 'http://a.example/info/x' }
    target: none
    response: { status: 403 }
  - send:
      {
        from: 10.1.2.3,
        url: 'http://a.example/info/x',
        headers: { origin: 'https://page.example' },
      }
    target: { name: info, url: /x }
    response:
      status: 200
      headers:
        {
          access-control-allow-origin: 'https://page.example',
          access-control-allow-credentials: 'true',
        }
  - send: { from: 10.1.2.3, url: 'http://a.example/info' }
    target: none
    response: { status: 404 }
  - send: { from: 10.1.2.3, url: 'http://b.a.info.example/any' }
    target: { name: info, url: /any, headers: { host: 'info:8000' } }
  - send: { from: 10.1.2.3, url: 'http://info.example:8080/any' }
    target: { name: info, url: /any }
