hosts:
  - hostname: api.agency.example
    rewrites:
      - ^/docs/(\w+)/(\w+)$ https://$host/manual/$2/$1 permanent
      - ^/data/old/(.*) /data/$1? redirect
default_api_backend_settings: { disable_api_key: true, require_https: optional }
apis:
  - name: Data
    frontend_host: api.agency.example
    servers: [{ host: data.internal, port: 80 }]
    url_matches: [{ frontend_prefix: /data/, backend_prefix: /v2/ }]
    settings:
      append_query_string: tenant=a&tenant=b
      headers: [{ key: X-Tenant, value: '{{#headers.x-staff}}all{{/headers.x-staff}}' }]
