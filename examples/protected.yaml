# Clients must send an API key. docs/quick-start.md shows how to create one.
kind: Api
name: accounts
spec:
  hosts: [accounts.example.com]
  routes:
    - path: /accounts/
  upstream:
    targets: [{ url: 'http://127.0.0.1:9000' }]
  plugins:
    key-auth: {} # in X-Api-Key; the target gets the name of the caller, and never the key
