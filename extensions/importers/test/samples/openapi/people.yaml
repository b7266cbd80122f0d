swagger: '2.0'
info: { title: People, version: '1' }
host: people.example
schemes: [https]
x-google-backend: { address: 'https://people-run.example' }
securityDefinitions:
  id:
    type: oauth2
    flow: implicit
    authorizationUrl: ''
    x-google-issuer: https://id.example
    x-google-jwks_uri: https://id.example/keys
    x-google-audiences: bank, shop
security: [{ id: [] }]
paths:
  /me:
    get: { responses: { '200': { description: ok } } }
  /open:
    get: { security: [], responses: { '200': { description: ok } } }
