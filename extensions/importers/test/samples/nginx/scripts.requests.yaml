about: Lua, PHP and a limit with exceptions
targets:
  http://app:3000: app
losses: [scripts.conf:1, scripts.conf:9, scripts.conf:17, scripts.conf:23, scripts.conf:24]
requests:
  - send: { url: 'http://a.example/orders/7' }
    target: none
    response: { status: 503 }
    why: Lua checked the callers, although it stands behind proxy_pass
  - send: { url: 'http://a.example/search' }
    target: { name: app }
  - send: { url: 'http://a.example/search' }
    target: none
    response: { status: 429, originalStatus: 503 }
  - send: { url: 'http://a.example/index.php' }
    target: none
    response: { status: 503 }
