_format_version: '3.0'
services:
  - name: search
    url: http://search:80
    routes:
      - {
          name: find,
          paths: [/find, /lookup],
          plugins: [{ name: rate-limiting, config: { month: 2 } }],
        }
      - { name: browse, paths: [/browse], plugins: [{ name: rate-limiting, config: { month: 2 } }] }
  - name: mail
    url: http://mail:80
    plugins: [{ name: rate-limiting, config: { month: 1, limit_by: ip } }]
    routes:
      - { name: mail-one, paths: [/mail], hosts: [one.example] }
      - { name: mail-two, paths: [/mail], hosts: [two.example] }
  - {
      name: maps,
      url: 'http://maps:80',
      routes: [{ paths: [/maps] }],
      plugins: [{ name: key-auth }],
    }
  - {
      name: news,
      url: 'http://news:80',
      routes: [{ paths: [/news] }],
      plugins: [{ name: key-auth }],
    }
consumers:
  - username: ada
    id: 7d4c0d0e-0000-4000-8000-000000000001
    keyauth_credentials: [{ key: key-of-ada }]
    plugins:
      - { name: rate-limiting, service: maps, config: { month: 1 } }
      - { name: rate-limiting, service: news, config: { month: 2 } }
  - { username: bob, keyauth_credentials: [{ key: key-of-bob }], groups: [{ name: Small plan }] }
  - username: eve
    keyauth_credentials: [{ key: key-of-eve }]
    plugins: [{ name: ip-restriction, config: { whitelist: [10.0.0.0/8] } }]
consumer_groups:
  - name: Small plan
    plugins:
      [
        {
          name: rate-limiting-advanced,
          config: { limit: [1], window_size: [86400], window_type: sliding },
        },
      ]
