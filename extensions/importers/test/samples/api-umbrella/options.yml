hosts:
  - hostname: api.agency.example
    default: true
    http_strict_transport_security: max-age=31536000
    ssl_cert: missing/agency.pem
    ssl_cert_key: missing/agency.key
    rewrites: ['^/docs/old$ /docs redirect']
ban:
  ips: [192.0.2.0/24]
  user_agents: ['~*^scraper/']
default_api_backend_settings:
  disable_api_key: true
  require_https: optional
apis:
  - name: Data
    frontend_host: api.agency.example
    servers: [{ host: data.internal, port: 80 }]
    url_matches: [{ frontend_prefix: /data/, backend_prefix: /v2/ }]
    sub_settings:
      - { http_method: any, regex: ^/v2/admin/, settings: { disable_api_key: false } }
    rewrites:
      - {
          matcher_type: regex,
          http_method: GET,
          frontend_matcher: '^/v2/old/(\d+)',
          backend_replacement: /v2/new/$1,
        }
  - name: Reports
    frontend_host: api.agency.example
    servers: [{ host: data.internal, port: 80 }]
    url_matches: [{ frontend_prefix: /reports/, backend_prefix: /r/ }]
    rewrites:
      - {
          matcher_type: regex,
          http_method: any,
          frontend_matcher: '\.(csv|xml)$',
          backend_replacement: /as/$1,
        }
website_backends:
  - { frontend_host: api.agency.example, server_host: site.internal, server_port: 80 }
