_format_version: '3.0'
consumers:
  - { username: ada, jwt_secrets: [{ key: key-1, secret: secret-of-ada }] }
  - { username: bob, jwt_secrets: [{ key: key-2, secret: secret-of-bob }] }
services:
  - url: http://app:80
    routes:
      - { paths: [/kid], plugins: [{ name: jwt, config: { key_claim_name: kid } }] }
      - { paths: [/azp], plugins: [{ name: jwt, config: { key_claim_name: azp } }] }
      - { paths: [/iss], plugins: [{ name: jwt, config: { run_on_preflight: false } }] }
      - paths: [/brief]
        plugins: [{ name: jwt, config: { claims_to_verify: [exp], maximum_expiration: 60 } }]
