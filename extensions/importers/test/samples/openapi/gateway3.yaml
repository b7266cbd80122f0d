openapi: 3.0.3
info: { title: Parcels, version: '1' }
servers:
  - url: https://parcels.example/v2
    x-google-endpoint: { allowCors: true }
x-google-api-management:
  metrics:
    looks: { displayName: Looks }
  quota:
    limits:
      few-looks: { metric: looks, values: 2 }
  backends:
    parcels:
      address: https://parcels-run.example
      deadline: 60
    labels:
      address: https://labels-run.example/print?size=a6
      pathTranslation: CONSTANT_ADDRESS
      disableAuth: true
x-google-backend: parcels
security:
  - key: []
    people: []
paths:
  /parcels/{parcel_id}:
    get:
      x-google-quota: { looks: 1 }
      security: [{ key: [] }, { old-key: [] }]
      responses: { '200': { description: One } }
    delete:
      responses: { '204': { description: Gone } }
  /parcels/{parcel_id}/label:
    get:
      x-google-backend: labels
      security: []
      responses: { '200': { description: A page } }
  /parcels/{parcel_id}/photo:
    get:
      security: [{ fingerprint: [] }]
      responses: { '200': { description: A photo } }
components:
  securitySchemes:
    key: { type: apiKey, in: header, name: x-api-key }
    old-key: { type: apiKey, in: query, name: api_key }
    fingerprint: { type: http, scheme: hoba }
    people:
      type: oauth2
      flows: { implicit: { authorizationUrl: '', scopes: {} } }
      x-google-auth:
        issuer: https://login.parcels.example
        audiences: [parcels]
