about: Limits for callers with and without a key, and users who are limited where nobody else is
targets:
  http://counts.internal:80: counts
  http://free.internal:80: free
requests:
  - send: { from: 198.51.100.7, url: 'http://data.example/counts/a' }
    target: { name: counts }
    response: { status: 200 }
  - send: { from: 198.51.100.7, url: 'http://open.data.example/counts/a' }
    response: { status: 200 }
  - send: { from: 198.51.100.7, url: 'http://data.example/counts/a' }
    target: none
    response: { status: 429 }
  - send:
      {
        from: 198.51.100.7,
        url: 'http://data.example/counts/a',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    response: { status: 200, headers: { x-ratelimit-limit: 3, x-ratelimit-remaining: 2 } }
    why: limits by address are not for callers with a key
  - send:
      {
        from: 198.51.100.7,
        url: 'http://data.example/counts/b',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    response: { status: 200, headers: { x-ratelimit-remaining: 1 } }
  - send:
      { url: 'http://data.example/counts/heavy', headers: { x-api-key: ann-key-0123456789abcdef } }
    target: none
    response: { status: 429, headers: { x-ratelimit-limit: 2, x-ratelimit-remaining: 0 } }
    why: requests to other paths of the host use up the limit of a rule
  - send:
      { url: 'http://data.example/counts/heavy', headers: { x-api-key: bea-key-0123456789abcdef } }
    response: { status: 200, headers: { x-ratelimit-limit: 2, x-ratelimit-remaining: 1 } }
  - send: { url: 'http://data.example/free/a', headers: { x-api-key: ann-key-0123456789abcdef } }
    target: { name: free }
    response: { status: 200, headers: { x-ratelimit-limit: null } }
  - send: { url: 'http://data.example/free/a', headers: { x-api-key: own-key-0123456789abcdef } }
    response: { status: 200, headers: { x-ratelimit-limit: 1, x-ratelimit-remaining: 0 } }
  - send: { url: 'http://data.example/free/a', headers: { x-api-key: own-key-0123456789abcdef } }
    target: none
    response: { status: 429 }
    why: limits of a user hold where the backend has none
