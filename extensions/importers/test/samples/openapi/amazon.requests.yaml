about: A document of Amazon's gateway, of which only HTTP targets can be reached
targets:
  http://trips.internal:8080: trips
losses:
  - paths./trips/{trip}.put.x-amazon-apigateway-integration
  - components.securitySchemes.lambda
requests:
  - send: { url: 'http://trips.example/prod/trips/7' }
    target: none
    response: { status: 401 }
  - send: { method: PUT, url: 'http://trips.example/prod/trips/7', body: x }
    target: none
    response: { status: 503 }
  - send: { method: PATCH, url: 'http://trips.example/prod/pages/a/b?c=1', body: x }
    target:
      {
        name: trips,
        method: PATCH,
        url: '/pages/a/b?c=1',
        headers: { host: 'trips.internal:8080' },
      }
    response: { status: 200 }
    why: a parameter with a plus takes the rest of the path
  - send: { url: 'http://trips.example/prod/pages/mine' }
    target: none
    response: { status: 503 }
    why: no broader route may take what a function checked
