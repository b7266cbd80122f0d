_format_version: '3.0'
services:
  - name: app
    url: http://app:80
    routes:
      - { paths: [/year], plugins: [{ name: rate-limiting, config: { year: 100 } }] }
      - { paths: [/bots], plugins: [{ name: bot-detection, config: { deny: ['^(?!Mozilla)'] } }] }
      - {
          paths: [/networks],
          plugins: [{ name: ip-restriction, config: { deny: [office.example] } }],
        }
      - { paths: [/host], hosts: ['${HOST}'] }
      - { paths: [/header], headers: { x-v: ['~*^(?!old)'] } }
      - { paths: [/kafka], plugins: [{ name: kafka-upstream }] }
      - paths: [/values]
        plugins:
          - name: request-transformer
            config:
              {
                replace: { headers: ['X-User:$(shared.user)'] },
                add: { headers: ['X-Token:${TOKEN}'] },
              }
          - { name: response-transformer, config: { rename: { headers: ['X-Old:X-New'] } } }
          - { name: cors, config: { origins: ['${ORIGIN}', '*.example'] } }
      - paths: [/advanced]
        plugins:
          [
            {
              name: rate-limiting-advanced,
              config: { limit: [1], window_size: [86400], namespace: a },
            },
          ]
      - paths: ['~/users/(?<id>[^/]+)$']
        plugins:
          [
            {
              name: request-transformer,
              config: { add: { querystring: ['id:$(uri_captures.id)'] } },
            },
          ]
      - paths: [/, /users/me]
