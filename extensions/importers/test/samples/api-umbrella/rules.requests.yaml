about: Rules for single paths that overlap, look at the query, or have no plain expression
targets:
  http://library.internal:8080: library
  http://notices.internal:8080: notices
losses:
  - apis.data.0.sub_settings.5
  - apis.data.0.sub_settings.6
requests:
  - send: { url: 'http://api.town.example/library/books' }
    target: { name: library, url: /v1/books }
    response: { status: 200 }
  - send: { url: 'http://api.town.example/library/Journals?page=2' }
    target: { url: '/v1/Journals?page=2' }
    response: { status: 200 }
    why: '(\?|$) ends the path, with and without a query'
  - send: { url: 'http://api.town.example/library/books/7' }
    target: none
    response: { status: 401, originalStatus: 403 }
  - send:
      {
        url: 'http://api.town.example/library/2024/may',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.town.example/library/2024/may',
        headers: { x-api-key: arch-key-0123456789abcdef },
      }
    target: { url: /v1/2024/may }
    response: { status: 200 }
  - send:
      {
        method: POST,
        url: 'http://api.town.example/library/loans',
        headers: { x-api-key: ann-key-0123456789abcdef },
        body: x,
      }
    target: none
    response: { status: 403 }
  - send:
      {
        method: POST,
        url: 'http://api.town.example/library/loans',
        headers: { x-api-key: will-key-0123456789abcdef },
        body: x,
      }
    reply: { status: 201, headers: { location: /v1/loans/7 } }
    target: { url: /v1/loans }
    response: { status: 201, headers: { location: /library/loans/7 } }
    why: redirects are translated below rules, too
  - send:
      {
        method: POST,
        url: 'http://api.town.example/library/2024/may',
        headers: { x-api-key: will-key-0123456789abcdef },
        body: x,
      }
    target: none
    response: { status: 403 }
    why: the first rule that fits counts, though a later one names the method
  - send: { url: 'http://api.town.example/library/2025/open' }
    target: { url: /v1/2025/open }
    response: { status: 200 }
  - send: { url: 'http://api.town.example/library/2024/open' }
    target: none
    response: { status: 401, originalStatus: 403 }
  - send: { method: POST, url: 'http://api.town.example/library/2025/open', body: x }
    target: none
    response: { status: 401, originalStatus: 403 }
  - send:
      {
        url: 'http://api.town.example/library/drafts',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
    why: an expression without ^ fits anywhere
  - send:
      {
        url: 'http://api.town.example/library/poems/drafts/7',
        headers: { x-api-key: stan-key-0123456789abcdef },
      }
    target: { url: /v1/poems/drafts/7 }
    response: { status: 200 }
  - send:
      {
        url: 'http://api.town.example/library/poems?next=/drafts',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
    why: rules see the query, too
  - send:
      {
        url: 'http://api.town.example/library/poems?next=/songs',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    target: { url: '/v1/poems?next=/songs' }
    response: { status: 200 }
  - send:
      {
        url: 'http://api.town.example/library/reports/may',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.town.example/library/reports/may',
        headers: { x-api-key: rep-key-0123456789abcdef },
      }
    target: { url: /v1/reports/may }
    response: { status: 200 }
  - send:
      {
        url: 'http://api.town.example/library/reports/public/may',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    target: none
    response: { status: 403, originalStatus: 200 }
    why: no plain expression leaves something out, so everything below is protected
  - send:
      {
        url: 'http://api.town.example/library/members/7/fees',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.town.example/library/members/7',
        headers: { x-api-key: ann-key-0123456789abcdef },
      }
    target: { url: /v1/members/7 }
    response: { status: 200 }
  - send: { url: 'http://api.town.example/notices/today' }
    target: none
    response: { status: 301 }
  - send: { url: 'http://api.town.example/notices/urgent' }
    target: none
    response: { status: 400 }
    why: redirect_https is never null in a rule, so its false counts
  - send: { url: 'https://api.town.example/notices/urgent' }
    target: { name: notices, url: /n/urgent }
    response: { status: 200 }
