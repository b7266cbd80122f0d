about: Partners keep their token URL, client id and secret, and neither keys nor secrets open more than before
targets:
  http://orders:8080: orders
  http://stock:8080: stock
  http://news:8080: news
  http://people:8080: people
  http://mixed:8080: mixed
losses:
  - services.0.plugins.0
  - services.0.plugins.0.config.enable_authorization_code
  - services.0.plugins.0.config.scopes
  - services.1.plugins.0
  - services.3.plugins.0
  - services.4.routes.1.plugins.0
  - consumers.1.oauth2_credentials.0
  - consumers.2.oauth2_credentials.0
requests:
  - send:
      method: POST
      url: https://api.example/orders/oauth2/token
      headers: &form { content-type: application/x-www-form-urlencoded }
      body: &acme grant_type=client_credentials&client_id=acme-app&client_secret=secret-of-acme-0123456789&scope=read
    target: none
    response: { status: 200 }
  - send: { method: POST, url: 'http://api.example/orders/oauth2/token', headers: *form, body: *acme }
    target: none
    response: { status: 400, code: HTTPS_REQUIRED }
  - send: { method: POST, url: 'https://other.example/auth/oauth2/token', headers: *form, body: *acme }
    target: none
    response: { status: 200 }
    why: a route that exists only for tokens
  - send:
      method: POST
      url: https://api.example/stock/oauth2/token
      headers: *form
      body: grant_type=client_credentials&client_id=globex&client_secret=secret-of-globex-0123456789
    response: { status: 200 }
    why: the client id is not a valid name, so the client sends that of its Consumer
  - send:
      method: POST
      url: https://api.example/stock/oauth2/token
      headers: *form
      body: grant_type=client_credentials&client_id=initech&client_secret=$pbkdf2-sha512$i=10000,l=32$c2FsdA$aGFzaA
    response: { status: 401 }
    why: a hash is not a secret
  - send: { url: 'https://api.example/orders/7', as: { consumer: acme-app }, headers: { x-authenticated-scope: admin } }
    target: { name: orders, url: /7, headers: { x-consumer-username: Acme, authorization: null, x-authenticated-scope: null } }
    response: { status: 200 }
  - send: { url: 'https://api.example/stock/7', as: { consumer: globex } }
    target: { name: stock }
  - send: { url: 'https://api.example/orders/7' }
    target: none
    response: { status: 401 }
  - send: { url: 'https://api.example/orders/7', as: { consumer: reader } }
    target: none
    response: { status: 403, originalStatus: 401 }
    why: an API key is not a client secret
  - send: { url: 'https://api.example/news', headers: { apikey: secret-of-acme-0123456789 } }
    target: none
    response: { status: 403, originalStatus: 401 }
    why: a client secret is not an API key
  - send: { url: 'https://api.example/news', headers: { apikey: key-of-reader-0123456789 } }
    target: { name: news }
  - send: { url: 'https://api.example/people' }
    target: none
    response: { status: 503, originalStatus: 401 }
  - send: { url: 'https://api.example/by-token' }
    target: none
    response: { status: 503, originalStatus: 401 }
