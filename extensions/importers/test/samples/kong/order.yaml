_format_version: '3.0'
services:
  - name: wide
    url: http://wide:8000/w
    routes:
      - name: wide
        paths: [/a]
        methods: [GET]
        plugins:
          - name: key-auth
  - name: deep
    url: http://deep:8000
    routes:
      - name: deep
        paths: [/a/b]
        strip_path: false
  - name: versions
    url: http://versions:8000
    routes:
      - name: old
        paths: [/v]
        strip_path: false
      - name: new
        paths: [/v]
        headers: { x-version: ['2', 'two'] }
        plugins:
          - name: request-transformer
            config: { add: { headers: ['X-New:yes'] } }
      - name: beta
        paths: [/v]
        headers: { x-version: ['~*^beta'] }
        plugins:
          - name: request-transformer
            config: { add: { headers: ['X-Beta:yes'] } }
  - name: hosts
    url: http://hosts:8000
    routes:
      - name: one-host
        hosts: [one.example]
        paths: [/]
      - name: posts-anywhere
        methods: [POST]
        headers: { x-kind: [job] }
        paths: [/jobs]
        plugins:
          - name: request-termination
            config: { status_code: 403, message: no jobs }
  - name: numbers
    url: http://numbers:8000/n
    routes:
      - name: by-expression
        paths: ['~/items/\d+']
        strip_path: false
      - name: plain
        paths: [/items/42/parts]
        plugins:
          - name: request-termination
            config: { status_code: 410, message: gone }
