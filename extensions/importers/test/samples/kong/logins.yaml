_format_version: '3.0'
_transform: true
consumers:
  - username: anyone
    plugins:
      - name: request-termination
        config: { status_code: 401, message: Log in }
  - username: Mary Smith
    custom_id: '77'
    acls: [{ group: sales }, { group: Back office }]
    keyauth_credentials: [{ key: key-of-mary-in-this-sample }]
    basicauth_credentials: [{ username: mary, password: password-of-mary }]
  - username: bob
    acls: [{ group: guests }]
    keyauth_credentials: [{ key: key-of-bob-in-this-sample }]
    plugins:
      - name: ip-restriction
        config: { allow: [198.51.100.0/24] }
services:
  - name: either
    url: http://either:8000
    plugins:
      - name: key-auth
        config: { anonymous: anyone, key_names: [x-key, apikey] }
      - name: basic-auth
        config: { anonymous: anyone }
    routes: [{ name: either, paths: [/either] }]
  - name: both
    url: http://both:8000
    plugins: [{ name: key-auth }, { name: basic-auth }]
    routes: [{ name: both, paths: [/both] }]
  - name: denied
    url: http://denied:8000
    plugins:
      - name: key-auth
        config: { run_on_preflight: false }
      - name: acl
        config: { deny: [guests] }
    routes: [{ name: denied, paths: [/denied] }]
  - name: preflight
    url: http://preflight:8000
    plugins:
      - name: key-auth
        config: { run_on_preflight: false }
    routes: [{ name: preflight, paths: [/preflight], strip_path: false }]
  - name: nobody
    url: http://nobody:8000
    plugins:
      - name: acl
        config: { allow: [sales] }
    routes: [{ name: nobody, paths: [/nobody] }]
