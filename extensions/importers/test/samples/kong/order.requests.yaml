about: Routes that win in Kong by what they ask for, although another one has the longer path
targets:
  http://wide:8000: wide
  http://deep:8000: deep
  http://versions:8000: versions
  http://hosts:8000: hosts
  http://numbers:8000: numbers
requests:
  - send: { url: 'http://any.example/a/b/x' }
    target: none
    response: { status: 401 }
    why: GET is a condition more than the longer path has
  - send: { method: POST, url: 'http://any.example/a/b/x' }
    target: { name: deep, url: /a/b/x }
    response: { status: 200 }
  - send: { method: POST, url: 'http://any.example/a/x' }
    target: none
    response: { status: 404 }
  - send: { url: 'http://any.example/v/1' }
    target: { name: versions, url: /v/1, headers: { x-new: null, x-beta: null } }
  - send: { url: 'http://any.example/v/1', headers: { x-version: TWO } }
    target: { name: versions, url: /1, headers: { x-new: 'yes' } }
  - send: { url: 'http://any.example/v/1', headers: { x-version: beta-3 } }
    target: { name: versions, url: /1, headers: { x-beta: 'yes' } }
  - send: { method: POST, url: 'http://one.example/jobs/1', headers: { x-kind: job } }
    target: none
    response: { status: 403, body: '{"message":"no jobs"}' }
    why: three conditions win over two, also where the other one has the host
  - send: { method: POST, url: 'http://one.example/jobs/1' }
    target: { name: hosts, url: /jobs/1 }
  - send: { url: 'http://any.example/items/42/parts' }
    target: { name: numbers, url: /n/items/42/parts }
    response: { status: 200 }
    why: an expression wins over a longer plain path
  - send: { url: 'http://any.example/items/x' }
    target: none
    response: { status: 404 }
