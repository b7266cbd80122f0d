_format_version: '3.0'
_transform: false
consumers:
  - username: ada
    basicauth_credentials: [{ username: ada, password: 0123456789abcdef0123456789abcdef01234567 }]
    keyauth_credentials: [{ key: $KEY_THAT_IS_NOT_SET }, { key: '{vault://aws/key}' }]
upstreams:
  - name: pool
    hash_on: consumer
    targets: [{ target: 'pool-1:8000' }]
services:
  - name: signed
    url: http://signed:8000
    plugins:
      - name: hmac-auth
      - name: acl
        config: { allow: [sales] }
    routes: [{ name: signed, paths: [/signed] }]
  - name: pool
    host: pool
    routes:
      - { name: pool, paths: [/pool] }
      - { name: pool-again, paths: [/pool] }
      - { name: ahead, paths: ['~/ahead/(?!x)\w+$'] }
      - { name: many-hosts, hosts: ['shop.*', shop.example], paths: [/hosts] }
  - name: flavour
    url: http://flavour:8000
    routes:
      - { name: exact, expression: 'http.path == "/exact"', strip_path: false }
      - { name: begins, expression: 'http.path ^= "/begins"', strip_path: false }
      - { name: more, expression: 'http.path ^= "/more" && http.queries.x == "1"' }
  - name: nowhere
    url: http://$HOST_THAT_IS_NOT_SET:8000
    routes: [{ name: nowhere, paths: [/nowhere] }]
  - name: unknown-field
    url: http://flavour:8000
    routes:
      - name: unknown-field
        paths: [/unknown]
        plugins: [{ name: ip-restriction, config: { allow: [0.0.0.0/0], countries: [FR] } }]
  - name: rest
    url: http://rest:8000
    routes: [{ name: rest, paths: [/], strip_path: false }]
plugins:
  - { name: statsd }
