about: A folder with one document, whose paths are in files of their own, and one of these is missing
targets:
  https://farm.internal: farm
losses:
  - openapi.yaml#paths./goats
requests:
  - send: { url: 'http://gateway.example/api/cows' }
    target: { name: farm, url: /api/cows }
    response: { status: 200 }
    why: a relative server stands first, but only the second one says where the API is
  - send: { url: 'http://gateway.example/api/cows/7', headers: { authorization: Bearer x } }
    target: { name: farm, url: /api/cows/7, headers: { authorization: Bearer x } }
    response: { status: 200 }
  - send: { url: 'http://gateway.example/api/goats' }
    target: none
    response: { status: 404 }
