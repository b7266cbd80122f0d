about: OAuth clients keep their token URL, id and secret, in a classic and an OpenAPI definition
targets:
  http://orders.internal:8000/: orders
  http://stock.internal:8000/: stock
losses:
  - apps/orders.json#use_oauth2
  - apps/people.json#use_oauth2
  - apps/stock.json#x-tyk-api-gateway.server.authentication.securitySchemes.oauth
  - clients.json#1.client_id
  - clients.json#2
requests:
  - send:
      method: POST
      url: http://api.example/orders/oauth/token/
      headers: &form { content-type: application/x-www-form-urlencoded }
      body: grant_type=client_credentials&client_id=2a06b398c17f46908de3dffcb71ef87d&client_secret=c2VjcmV0LW9mLXRoZS1idXllcg
    target: none
    response: { status: 200 }
    why: Tyk's documentation has the final slash
  - send:
      method: POST
      url: http://gw.example/stock/oauth/token
      headers: *form
      body: grant_type=client_credentials&client_id=main-supplier&client_secret=c2VjcmV0LW9mLXRoZS1zdXBwbGllcg
    target: none
    response: { status: 200 }
  - send:
      method: POST
      url: http://api.example/orders/oauth/token
      headers: *form
      body: grant_type=client_credentials&client_id=orphan&client_secret=c2VjcmV0LW9mLXRoZS1vcnBoYW4
    response: { status: 401 }
    why: a Consumer without a Plan could call every API
  - send: { url: 'http://api.example/orders/7', as: { consumer: 2a06b398c17f46908de3dffcb71ef87d } }
    target: { name: orders, url: /7, headers: { authorization: null } }
    response: { status: 200, headers: { x-quota-remaining: 999 } }
  - send: { url: 'http://gw.example/stock/7', as: { consumer: main-supplier } }
    target: { name: stock }
  - send: { url: 'http://api.example/orders/7', as: { consumer: main-supplier } }
    target: none
    response: { status: 403 }
  - send: { url: 'http://api.example/orders/7', headers: { authorization: Bearer c2VjcmV0LW9mLXRoZS1idXllcg } }
    target: none
    response: { status: 401, originalStatus: 403 }
  - send: { url: 'http://api.example/people/7' }
    target: none
    response: { status: 503, originalStatus: 400 }
