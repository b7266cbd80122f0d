about: Asterisks in the paths of a document for Google, and a constant address with a final slash
targets:
  http://run.internal: run
requests:
  - send: { url: 'http://a.example/any/thing' }
    target: { name: run, url: /any/thing }
  - send: { url: 'http://a.example/teams/red/members' }
    target: none
    response: { status: 401 }
  - send: { url: 'http://a.example/report/may' }
    target: { name: run, url: /reports/ }
