_format_version: '3.0'
services:
  - name: app
    url: http://app:80
    routes:
      - paths: [/rest]
        plugins:
          - name: request-transformer
            config:
              add: { headers: ['Authorization: $TOKEN_EXPRESSION'] }
              replace: { headers: ['Authorization: $TOKEN_EXPRESSION'] }
          - name: post-function
            config:
              access:
                - |
                  local token = kong.request.get_header("authorization")
                  if token == nil or token == "" then
                    kong.service.request.clear_header("authorization")
                  end
      - paths: [/socket]
        plugins:
          - name: request-transformer
            config:
              add: { headers: ['x-api-key:$SOCKET_EXPRESSION'] }
              replace: { querystring: ['apikey:$SOCKET_EXPRESSION'] }
      - paths: ['~/swap/(?<a>[^/]+)/(?<b>[^/]+)$']
        plugins:
          - name: request-transformer
            config: { replace: { uri: '/$(uri_captures[2])/$(uri_captures[1])' } }
      - paths: [/tenant]
        plugins:
          - name: request-transformer
            config: { replace: { uri: '/tenants/$(shared.tenant)' } }
      - paths: [/staff]
        plugins: [{ name: response-transformer, config: { remove: { json: [salary] } } }]
      - paths: [/old]
        plugins:
          - { name: request-termination, config: { status_code: 301 } }
          - { name: response-transformer, config: { add: { headers: ['Location:https://new.example/'] } } }
      - paths: [/cached]
        plugins:
          - name: proxy-cache
            config: { strategy: memory, response_code: [200], content_type: ['text/csv; charset=utf-8'] }
      - paths: [/partners]
        plugins: [{ name: mtls-auth, config: { ca_certificates: [unknown] } }]
      - paths: [/chat]
        plugins:
          - name: ai-proxy
            config:
              route_type: llm/v1/chat
              auth: { header_name: Authorization, header_value: Bearer key-of-the-provider }
              model:
                provider: openai
                name: small
                options: { max_tokens: 50, upstream_url: 'http://llm:80/api/chat' }
