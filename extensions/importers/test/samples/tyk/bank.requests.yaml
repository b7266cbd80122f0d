about: A key with two policies, and tokens that name a policy
targets: { 'http://bank:80': bank }
requests:
  - send:
      { url: 'http://gw.example/loans/1', headers: { authorization: key-of-the-branch-00000001 } }
    response: { status: 200 }
  - send:
      { url: 'http://gw.example/loans/1', headers: { authorization: key-of-the-branch-00000001 } }
    response: { status: 429 }
    why: the higher rate is for another API
  - send:
      { url: 'http://gw.example/cards/1', headers: { authorization: key-of-the-branch-00000001 } }
    response: { status: 200 }
  - send:
      { url: 'http://gw.example/cards/1', headers: { authorization: key-of-the-branch-00000001 } }
    response: { status: 200 }
    why: the higher rate and the higher quota count
  - send:
      {
        url: 'http://gw.example/app/pay',
        headers:
          {
            authorization: eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.bU7A8gamTtAX1WdpTA42tQ2FscKz_dhPjYRikpMWZCU,
          },
      }
    response: { status: 200 }
    why: a token needs no "Bearer", and an endpoint no slash
  - send:
      {
        url: 'http://gw.example/app/pay',
        headers:
          {
            authorization: eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIiwicG9sIjoic2xvdyJ9.Ndq3AlNXfTlnahx6GnDKzN8PO17XOhDP2psJSzQPKro,
          },
      }
    response: { status: 403 }
    why: a token that names a policy does not get the default one
  - send:
      method: POST
      url: 'http://gw.example/app/pay'
      headers:
        {
          authorization: eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.bU7A8gamTtAX1WdpTA42tQ2FscKz_dhPjYRikpMWZCU,
          content-type: application/json,
        }
      body: '{"sum":0}'
    response: { status: 400 }
    why: the schema is of draft 4
