swagger: '2.0'
info: { title: Wildcards, version: '1' }
x-google-backend: { address: 'http://run.internal' }
securityDefinitions:
  key: { type: apiKey, in: query, name: key }
paths:
  /**:
    get: {}
  /teams/*/members:
    get: { security: [{ key: [] }] }
  /report/*:
    get: { x-google-backend: { address: 'http://run.internal/reports/' } }
