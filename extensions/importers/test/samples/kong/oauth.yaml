_format_version: "3.0"
services:
  - name: orders
    url: http://orders:8080
    routes: [{ name: orders, hosts: [api.example], paths: [/orders] }]
    plugins:
      - name: oauth2
        config:
          enable_client_credentials: true
          enable_authorization_code: true
          scopes: [read, "orders:write"]
          token_expiration: 3600
          provision_key: function
          hide_credentials: true
  - name: stock
    url: http://stock:8080
    routes:
      - { name: stock, paths: [/stock] }
      - { name: stock-tokens, paths: [/auth/oauth2/token] }
    plugins: [{ name: oauth2, config: { enable_client_credentials: true, token_expiration: 0 } }]
  - name: news
    url: http://news:8080
    routes: [{ name: news, paths: [/news] }]
    plugins: [{ name: key-auth }]
  - name: people
    url: http://people:8080
    routes: [{ name: people, paths: [/people] }]
    plugins: [{ name: oauth2, config: { enable_password_grant: true } }]
  - name: mixed
    url: http://mixed:8080
    routes:
      - { name: by-key, paths: [/by-key], plugins: [{ name: key-auth }] }
      - name: by-token
        paths: [/by-token]
        plugins: [{ name: oauth2, config: { enable_client_credentials: true } }]
consumers:
  - username: Acme
    oauth2_credentials: [{ name: app, client_id: acme-app, client_secret: secret-of-acme-0123456789 }]
  - username: globex
    oauth2_credentials:
      - { name: app, client_id: Zq3XkT9vLm2RbN7c, client_secret: secret-of-globex-0123456789 }
  - username: initech
    oauth2_credentials:
      - name: app
        client_id: initech
        hash_secret: true
        client_secret: $pbkdf2-sha512$i=10000,l=32$c2FsdA$aGFzaA
  - username: reader
    keyauth_credentials: [{ key: key-of-reader-0123456789 }]
