about: A laboratory in OpenAPI form, with checks by the document, mocks, weights and a key that is shorter than others
targets:
  http://lab-a.internal:7000: a
  http://lab-b.internal:7000: b
group: lab
requests:
  - send: { url: 'http://gw.example/lab/samples?page=2&lab_key=labkey', headers: { x-secret: s } }
    target:
      {
        name: a,
        url: '/api/samples?page=2&lab_key=labkey',
        headers: { x-source: tyk 2, x-secret: null },
      }
    response: { status: 200, headers: { x-lab: '1' } }
    why: the key stays in the address, because nothing strips it
  - send: { url: 'http://gw.example/lab/samples?page=none&lab_key=labkey' }
    target: none
    response: { status: 400, originalStatus: 422 }
  - send: { url: 'http://gw.example/lab/samples', headers: { cookie: lab=labkey } }
    target: { name: a, url: /api/samples }
    response: { status: 200 }
  - send:
      {
        method: POST,
        url: 'http://gw.example/lab/samples',
        headers: { cookie: lab=labkey, content-type: application/json },
        body: '{"kind":"soil","note":null}',
      }
    target: { name: a, method: POST, url: /api/samples }
    response: { status: 200 }
  - send:
      {
        method: POST,
        url: 'http://gw.example/lab/samples',
        headers: { cookie: lab=labkey, content-type: application/json },
        body: '{"note":"x"}',
      }
    target: none
    response: { status: 400, originalStatus: 422 }
  - send: { url: 'http://gw.example/lab/samples/7', headers: { cookie: lab=labkey } }
    target: { name: a, url: '/api/v2/sample?number=7' }
    response: { status: 200 }
  - send: { url: 'http://gw.example/lab/samples/seven', headers: { cookie: lab=labkey } }
    target: none
    response: { status: 400, originalStatus: 422 }
  - send:
      { method: DELETE, url: 'http://gw.example/lab/samples/7', headers: { cookie: lab=labkey } }
    target: none
    response: { status: 403 }
  - send: { url: 'http://gw.example/lab/status' }
    target: none
    response: { status: 401 }
    why: a mock comes after the login
  - send: { url: 'http://gw.example/lab/status', headers: { cookie: lab=labkey } }
    target: none
    response: { status: 200, headers: { content-type: application/json }, body: '{"open":true}' }
  - send: { url: 'http://gw.example/lab/old', headers: { cookie: lab=labkey } }
    target: { name: a, method: POST, url: /api/old }
    response: { status: 200 }
  - send: { url: 'http://gw.example/lab/old', headers: { cookie: lab=labkey }, from: 203.0.113.4 }
    target: none
    response: { status: 403 }
  - send: { url: 'http://gw.example/never/' }
    target: none
    response: { status: 404 }
    why: of a pair of files, Tyk reads the OpenAPI form
