swagger: 2.0
info: { title: Shop gateway, version: 1 }
host: shop.example
basePath: v1
x-google-allow: all
x-google-backend: { address: 'https://shop-run.example/inner/' }
x-google-management:
  metrics:
    - { name: orders, valueType: INT64, metricKind: DELTA }
  quota:
    limits:
      - { name: orders-limit, metric: orders, unit: '1/min/{project}', values: { STANDARD: 10 } }
securityDefinitions:
  api_key: { type: apiKey, name: key, in: query }
  one:
    type: oauth2
    flow: implicit
    authorizationUrl: ''
    x-google-issuer: https://one.example
    x-google-jwks_uri: https://one.example/keys
  two:
    type: oauth2
    flow: implicit
    authorizationUrl: ''
    x-google-issuer: robot@two.example
    x-google-audiences: shop, bank
paths:
  /orders:
    get:
      security: [{ api_key: [] }]
      x-google-quota: { metricCosts: { orders: 2 } }
      responses: { '200': { description: ok } }
    post:
      security: [{ one: [] }, { two: [] }]
      responses: { '200': { description: ok } }
  /stock:
    get:
      x-google-backend: { address: 'https://{{My URL}}/stock' }
      responses: { '200': { description: ok } }
