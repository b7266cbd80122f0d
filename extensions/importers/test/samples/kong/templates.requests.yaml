about: Lua expressions in headers, reordered captures, filtered bodies, cache lists and a model API
targets:
  http://app:80: app
  http://llm:80: llm
env:
  TOKEN_EXPRESSION: >-
    $((headers.authorization ~= nil and headers.authorization:sub(1, 10) ~= 'Bearer pk_' and headers.authorization)
    or (headers.apikey == 'pk_the_public_key_of_the_app' and 'Bearer token-for-all-visitors')
    or (headers.apikey and 'Bearer ' .. headers.apikey))
  SOCKET_EXPRESSION: >-
    $((query_params.apikey == 'pk_the_public_key_of_the_app' and 'token-for-all-visitors') or query_params.apikey)
losses:
  - services.0.routes.3.plugins.0
  - services.0.routes.4.plugins.0
  - services.0.routes.7.plugins.0
requests:
  - send: { url: 'http://gw.example/rest', headers: { authorization: Bearer mine, apikey: k } }
    target: { headers: { authorization: Bearer mine } }
  - send:
      url: 'http://gw.example/rest'
      headers: { authorization: Bearer pk_x, apikey: pk_the_public_key_of_the_app }
    target: { headers: { authorization: Bearer token-for-all-visitors } }
  - send: { url: 'http://gw.example/rest', headers: { apikey: k } }
    target: { headers: { authorization: Bearer k } }
  - send: { url: 'http://gw.example/rest', headers: { authorization: Bearer pk_x } }
    target: { headers: { authorization: null } }
  - send: { url: 'http://gw.example/socket?v=1&apikey=pk_the_public_key_of_the_app' }
    target: { url: '/?v=1&apikey=token-for-all-visitors', headers: { x-api-key: token-for-all-visitors } }
  - send: { url: 'http://gw.example/socket?v=1' }
    target: { url: '/?v=1', headers: { x-api-key: null } }
  - send: { url: 'http://gw.example/swap/x/y' }
    target: { url: /y/x }
  - send: { url: 'http://gw.example/tenant/others' }
    target: none
    response: { status: 503 }
    why: Kong never sent the client's path
  - send: { url: 'http://gw.example/staff' }
    target: none
    response: { status: 503 }
  - send: { url: 'http://gw.example/old' }
    target: none
    response: { status: 301, headers: { location: 'https://new.example/' } }
  - { send: { url: 'http://gw.example/cached/1' }, reply: { headers: { content-type: text/csv } } }
  - { send: { url: 'http://gw.example/cached/1' }, target: none }
  - { send: { url: 'http://gw.example/cached/2' }, reply: { headers: { content-type: text/html } } }
  - { send: { url: 'http://gw.example/cached/2' }, target: { name: app } }
  - { send: { url: 'http://gw.example/cached/3' }, reply: { status: 203, headers: { content-type: text/csv } } }
  - { send: { url: 'http://gw.example/cached/3' }, target: { name: app } }
  - { send: { url: 'http://gw.example/partners' }, target: none }
  - send: { method: POST, url: 'http://gw.example/chat', body: '{"messages":[]}' }
    reply: { headers: { content-type: application/json }, body: '{}' }
    target:
      name: llm
      url: /api/chat
      headers: { authorization: Bearer key-of-the-provider }
      body: '{"messages":[],"model":"small","max_tokens":50}'
  - send: { method: POST, url: 'http://gw.example/chat', body: '{"model":"large","messages":[]}' }
    target: none
