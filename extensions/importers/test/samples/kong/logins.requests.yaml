about: One login of two, both at once, groups that may not call, and preflight requests without a key
targets:
  http://either:8000: either
  http://both:8000: both
  http://denied:8000: denied
  http://preflight:8000: preflight
  http://nobody:8000: nobody
requests:
  - send: { url: 'http://a.example/either' }
    target: none
    response: { status: 401 }
  - send: { url: 'http://a.example/either', headers: { apikey: key-of-mary-in-this-sample } }
    target:
      { name: either, headers: { x-consumer-username: Mary Smith, x-consumer-custom-id: '77' } }
  - send:
      {
        url: 'http://a.example/either',
        headers: { authorization: 'Basic bWFyeTpwYXNzd29yZC1vZi1tYXJ5' },
      }
    target:
      {
        name: either,
        headers:
          { x-consumer-username: Mary Smith, authorization: 'Basic bWFyeTpwYXNzd29yZC1vZi1tYXJ5' },
      }
  - send: { url: 'http://a.example/both', headers: { apikey: key-of-mary-in-this-sample } }
    target: none
    response: { status: 401 }
  - send:
      {
        url: 'http://a.example/both',
        headers:
          {
            apikey: key-of-mary-in-this-sample,
            authorization: 'Basic bWFyeTpwYXNzd29yZC1vZi1tYXJ5',
          },
      }
    target: { name: both }
  - send: { url: 'http://a.example/denied', headers: { apikey: key-of-mary-in-this-sample } }
    target: { name: denied, headers: { x-consumer-groups: 'sales, Back office' } }
  - send:
      {
        from: 198.51.100.7,
        url: 'http://a.example/denied',
        headers: { apikey: key-of-bob-in-this-sample },
      }
    target: none
    response: { status: 403 }
  - send: { url: 'http://a.example/preflight', headers: { apikey: key-of-bob-in-this-sample } }
    target: none
    response: { status: 403 }
  - send:
      {
        from: 198.51.100.7,
        url: 'http://a.example/preflight',
        headers: { apikey: key-of-bob-in-this-sample },
      }
    target: { name: preflight }
  - send: { url: 'http://a.example/preflight' }
    target: none
    response: { status: 401 }
  - send: { method: OPTIONS, url: 'http://a.example/preflight' }
    target: { name: preflight, method: OPTIONS, url: /preflight }
  - send: { url: 'http://a.example/nobody', headers: { apikey: key-of-mary-in-this-sample } }
    target: none
    response: { status: 401 }
