about: The form of Google's extensions for OpenAPI 3, with named backends, quotas, keys and tokens together
targets:
  https://parcels-run.example: parcels
  https://labels-run.example: labels
documents:
  https://login.parcels.example/.well-known/openid-configuration: '{"jwks_uri":"https://login.parcels.example/keys"}'
  https://login.parcels.example/keys: '{"keys":[]}'
losses:
  - components.securitySchemes.fingerprint
requests:
  - send: { url: 'http://parcels.example/v2/parcels/7' }
    target: none
    response: { status: 401 }
  - send: { method: DELETE, url: 'http://parcels.example/v2/parcels/7' }
    target: none
    response: { status: 401 }
  - send: { url: 'http://parcels.example/v2/parcels/7/label?copies=2' }
    target:
      {
        name: labels,
        url: '/print?size=a6&copies=2&parcel_id=7',
        headers: { host: labels-run.example },
      }
    response: { status: 200 }
    why: a constant address keeps its own query, and gets the parameters of the path
  - send: { url: 'http://parcels.example/v2/parcels/7/photo' }
    target: none
    response: { status: 503 }
    why: nobody knows how these credentials were checked
  - send: { method: OPTIONS, url: 'http://parcels.example/v2/parcels/7' }
    target: { name: parcels, method: OPTIONS, url: /v2/parcels/7 }
    response: { status: 200 }
    why: allowCors sends preflight requests to the API
  - send: { method: OPTIONS, url: 'http://parcels.example/v2/unknown' }
    target: none
    response: { status: 404 }
  - send: { url: 'http://parcels.example/parcels/7' }
    target: none
    response: { status: 404 }
