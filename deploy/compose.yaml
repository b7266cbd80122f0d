# A whole fleet to try on one machine: three nodes, two gateways, a service behind them, Prometheus and Grafana.
#   npm run package -- image
#   docker load -i dist/packages/raftway-0.1.0-amd64.oci.tar
#   docker compose -f deploy/compose.yaml up
#   curl http://localhost:8080/hello
# The console is at http://localhost:7400, the dashboards at http://localhost:3000.
#
# The profile scale-out keeps access records in ClickHouse, and counts limits in Valkey. Start it with its variables, because
# --profile alone cannot point the nodes and gateways to them. See docs/operate/scaling-out.md.
#   docker compose -f deploy/compose.yaml --env-file deploy/scale-out.env up
#
# Everybody on the network of this file is an admin: there is no TLS and no token. Only this machine reaches the ports.
# For real use, see docs/operate/install.md.
name: raftway

x-raftway: &raftway
  image: raftway:0.1.0
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']

x-node: &node
  <<: *raftway
  environment: &node-environment
    RAFTWAY_JOIN: n1:7401,n2:7401,n3:7401
    RAFTWAY_EXPECT: 3
    RAFTWAY_AUTH: 'off'
    RAFTWAY_TLS: 'off'
    RAFTWAY_INSECURE: 'true'
    RAFTWAY_ANALYTICS: ${SCALE_OUT_ANALYTICS:-on}
    RAFTWAY_API_HOSTS: n1,n2,n3,localhost
  healthcheck: &healthcheck
    test: [CMD, /usr/bin/raftway, server, health, --ready]
    interval: 5s
    start_period: 30s

x-gateway: &gateway
  <<: *raftway
  environment:
    RAFTWAY_CONTROL: http://n1:7400,http://n2:7400,http://n3:7400
    RAFTWAY_GROUP: default
    RAFTWAY_REDIS: ${SCALE_OUT_REDIS:-}
    RAFTWAY_STATUS_HOSTS: gw1,gw2,127.0.0.1
  healthcheck:
    <<: *healthcheck
    test: [CMD, /usr/bin/raftway, gateway, health, --ready]
  stop_grace_period: 45s

services:
  n1:
    <<: *node
    command:
      [server, start, --name=n1, '--advertise-api=http://n1:7400', '--advertise-peer=n1:7401']
    ports: ['127.0.0.1:7400:7400']
    volumes: ['n1:/var/lib/raftway']
  n2:
    <<: *node
    command:
      [server, start, --name=n2, '--advertise-api=http://n2:7400', '--advertise-peer=n2:7401']
    volumes: ['n2:/var/lib/raftway']
  n3:
    <<: *node
    command:
      [server, start, --name=n3, '--advertise-api=http://n3:7400', '--advertise-peer=n3:7401']
    volumes: ['n3:/var/lib/raftway']

  gw1:
    <<: *gateway
    command: [gateway, start, --name=gw1]
    ports: ['127.0.0.1:8080:8080']
    volumes: ['gw1:/var/lib/raftway']
  gw2:
    <<: *gateway
    command: [gateway, start, --name=gw2]
    ports: ['127.0.0.1:8090:8080']
    volumes: ['gw2:/var/lib/raftway']

  # The service behind the gateways. Put your own in its place.
  target:
    <<: *raftway
    entrypoint: [/usr/lib/raftway/bin/node, -e]
    command:
      - |
        const { createServer } = require('node:http')
        createServer((request, response) => response.end(`hello from $${request.url}\n`)).listen(9000)
        process.on('SIGTERM', () => process.exit())

  # Pushes the definitions below, and ends.
  definitions: &definitions
    <<: *raftway
    command: [apply, -f, /definitions.yaml, --wait, '--control=http://n1:7400']
    configs: [{ source: definitions, target: /definitions.yaml }]
    depends_on:
      n1: { condition: service_healthy }
      gw1: { condition: service_started }
      gw2: { condition: service_started }

  # Adds an API with a limit that Valkey counts.
  limited:
    <<: *definitions
    profiles: [scale-out]
    configs: [{ source: limited, target: /definitions.yaml }]

  clickhouse:
    profiles: [scale-out]
    image: clickhouse/clickhouse-server:26.11
    environment:
      CLICKHOUSE_USER: raftway
      CLICKHOUSE_PASSWORD: example
    ulimits: { nofile: 262144 }
    volumes: ['clickhouse:/var/lib/clickhouse']

  valkey:
    profiles: [scale-out]
    image: valkey/valkey:9.1.0
    command: [valkey-server, --save, '', --protected-mode, 'no']

  prometheus:
    image: prom/prometheus:v3.5.0
    configs:
      - { source: prometheus, target: /etc/prometheus/prometheus.yml }
      - { source: rules, target: /etc/prometheus/rules.yml }
    ports: ['127.0.0.1:9090:9090']

  grafana:
    image: grafana/grafana:12.1.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
    configs:
      - { source: datasource, target: /etc/grafana/provisioning/datasources/raftway.yaml }
      - { source: dashboards, target: /etc/grafana/provisioning/dashboards/raftway.yaml }
    volumes: ['./grafana:/dashboards:ro']
    ports: ['127.0.0.1:3000:3000']

volumes: { n1: {}, n2: {}, n3: {}, gw1: {}, gw2: {}, clickhouse: {} }

configs:
  definitions:
    content: |
      kind: Api
      name: hello
      spec:
        routes: [{ path: /hello }]
        upstream: http://target:9000
  limited:
    content: |
      kind: Api
      name: limited
      spec:
        routes: [{ path: /limited }]
        upstream: http://target:9000
        plugins:
          rate-limit:
            limits: [{ name: all, limit: 3, window: 1m, algorithm: token-bucket, by: api, scope: cluster }]
  rules:
    file: ./prometheus/rules.yml
  prometheus:
    content: |
      global: { scrape_interval: 15s }
      rule_files: [rules.yml]
      scrape_configs:
        - job_name: raftway-nodes
          static_configs: [{ targets: ['n1:7400', 'n2:7400', 'n3:7400'] }]
        - job_name: raftway-gateways
          static_configs: [{ targets: ['gw1:8081', 'gw2:8081'] }]
  datasource:
    content: |
      apiVersion: 1
      datasources: [{ name: Prometheus, type: prometheus, url: 'http://prometheus:9090', isDefault: true }]
  dashboards:
    content: |
      apiVersion: 1
      providers: [{ name: raftway, type: file, options: { path: /dashboards } }]
