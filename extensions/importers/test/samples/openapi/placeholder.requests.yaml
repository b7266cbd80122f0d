about: A gateway that passes unknown requests, limits by key, two issuers, and an address that nobody filled in
targets:
  https://shop-run.example: shop
documents:
  https://one.example/keys: '{"keys":[]}'
  https://www.googleapis.com/service_accounts/v1/metadata/x509/robot@two.example: '{"keys":[]}'
losses:
  - paths./stock.get.x-google-backend.address
requests:
  - send: { url: 'http://shop.example/v1/orders?key=x' }
    target: none
    response: { status: 401, originalStatus: 400 }
  - send: { method: POST, url: 'http://shop.example/v1/orders', body: x }
    target: none
    response: { status: 401 }
  - send: { url: 'http://shop.example/v1/stock' }
    target: none
    response: { status: 503 }
  - send: { method: PUT, url: 'http://shop.example/other/7?a=1', body: x }
    target: { name: shop, method: PUT, url: '/inner/other/7?a=1' }
    response: { status: 200 }
    why: with x-google-allow all, what the document does not name passes
  - send: { url: 'http://shop.example/v1//orders' }
    target: none
    response: { status: 400 }
    why: the target could read this as the path that needs a key
