openapi: 3.1.0
info: { title: Farm, version: '1' }
servers:
  - url: /api
  - url: https://farm.internal/api
security: [{ login: [] }]
paths:
  /cows: { $ref: paths/cows.yaml }
  /cows/{cow}: { $ref: 'paths/cows.yaml#/components/one' }
  /goats: { $ref: paths/goats.yaml }
components:
  securitySchemes:
    login:
      {
        type: openIdConnect,
        openIdConnectUrl: https://login.example/.well-known/openid-configuration,
      }
