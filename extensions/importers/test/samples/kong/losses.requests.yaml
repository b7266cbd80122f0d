about: Things without a counterpart. Their paths stay closed, and no broader route gets their requests
targets:
  http://signed:8000: signed
  http://pool-1:8000: pool
  http://flavour:8000: flavour
  http://rest:8000: rest
losses:
  - consumers.0.basicauth_credentials.0
  - consumers.0.keyauth_credentials.0
  - consumers.0.keyauth_credentials.1
  - upstreams.0.hash_on
  - services.0.plugins.0
  - services.1.routes.2
  - services.1.routes.3.hosts.0
  - services.2.routes.2
  - services.3
  - services.4.routes.0.plugins.0
  - plugins.0
requests:
  - { send: { url: 'http://a.example/signed' }, target: none, response: { status: 503 } }
  - { send: { url: 'http://a.example/pool/1' }, target: { name: pool, url: /1 } }
  - { send: { url: 'http://a.example/ahead/y' }, target: none, response: { status: 503 } }
  - { send: { url: 'http://shop.example/hosts/1' }, target: { name: pool, url: /1 } }
  - { send: { url: 'http://shop.test/hosts/1' }, target: none, response: { status: 503 } }
  - { send: { url: 'http://other.example/hosts/1' }, target: { name: rest, url: /hosts/1 } }
  - { send: { url: 'http://a.example/exact' }, target: { name: flavour, url: /exact } }
  - { send: { url: 'http://a.example/exact/1' }, target: { name: rest } }
  - { send: { url: 'http://a.example/begins-here' }, target: { name: flavour, url: /begins-here } }
  - { send: { url: 'http://a.example/more?x=1' }, target: none, response: { status: 503 } }
  - { send: { url: 'http://a.example/nowhere' }, target: none, response: { status: 503 } }
  - { send: { url: 'http://a.example/unknown' }, target: none, response: { status: 503 } }
  - {
      send: { url: 'http://a.example/else', headers: { apikey: $KEY_THAT_IS_NOT_SET } },
      target: { name: rest },
    }
