import { editorSchemaOfAllKinds } from '../render/editor-schema.ts'

const API = `# yaml-language-server: $schema=../.schema/raftway.schema.json
kind: Api
name: shop
# The pipeline deletes only definitions with this label.
labels: { team: shop }
spec:
  hosts:
    - \${HOST}
  routes:
    - path: /products
    - path: /orders
      plugins:
        key-auth: {}
  upstream: \${TARGET}
  plugins:
    rate-limit:
      limits:
        - name: per-minute
          limit: \${LIMIT}
          window: 1m
`

const SCHEMA_IGNORE = `# The schema for editors is large, and belongs to one version of Raftway. After a clone or an upgrade, run:
#   raftway schema -o json > .schema/raftway.schema.json
raftway.schema.json
`

const TESTS = `# Consumers that exist only in this test. Real ones are created with "raftway consumer create".
fixtures:
  - { kind: Consumer, name: ann, spec: {} }

requests:
  - name: anyone can list products
    send: { url: 'http://\${HOST}/products' }
    target: { url: /products }
    response: { status: 200 }

  - name: orders need a key
    send: { url: 'http://\${HOST}/orders' }
    target: none
    response: { status: 401 }

  - name: the target gets the name of the Consumer, but not its key
    send: { method: POST, url: 'http://\${HOST}/orders', as: { consumer: ann } }
    reply: { status: 201 }
    target:
      headers: { x-consumer-name: ann, x-api-key: null }
    response: { status: 201 }

  - name: a client can use its whole limit
    send: { url: 'http://\${HOST}/products', from: 192.0.2.1 }
    repeat: \${LIMIT}
    response: { status: 200 }

  - name: its next request is refused
    send: { url: 'http://\${HOST}/products', from: 192.0.2.1 }
    target: none
    response: { status: 429 }
`

const PIPELINE = `# The runner needs the command "raftway", and must reach the nodes. Create the environments review, staging and production,
# each with the variable RAFTWAY_CONTROL and the secret RAFTWAY_TOKEN. The token of review only reads production.
# Set RAFTWAY_CONTROL in environments/*.env too: a job fails if its cluster is not the one in that file.
name: raftway
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency: raftway-\${{ github.ref }}

jobs:
  test:
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: raftway test -f definitions/ tests/ -e staging
      - run: raftway test -f definitions/ tests/ -e production

  # Fails if requests that production serves today would lose their route or their protection. It needs nodes with analytics.
  review:
    if: github.event_name == 'pull_request'
${formatJob('review', 'test', 'diff', '--impact --fail-on unrouted,unprotected')}
  staging:
    if: github.event_name == 'push'
${formatJob('staging', 'test', 'apply', '--wait -m "$GITHUB_SHA"')}
  production:
${formatJob('production', 'staging', 'apply', '--wait -m "$GITHUB_SHA"')}`

/** Returns the files of a new repository of definitions, by their paths in it. */
export function buildRepositoryFiles(): Readonly<Record<string, string>> {
  return {
    'definitions/shop.yaml': API,
    'environments/staging.env': formatEnvironment('staging', 'shop.staging.example.com', 10),
    'environments/production.env': formatEnvironment('production', 'shop.example.com', 100),
    'tests/shop.test.yaml': TESTS,
    '.schema/.gitignore': SCHEMA_IGNORE,
    '.schema/raftway.schema.json': `${JSON.stringify(editorSchemaOfAllKinds(), null, 2)}\n`,
    '.github/workflows/raftway.yaml': PIPELINE,
  }
}

function formatEnvironment(name: string, host: string, limit: number): string {
  return `# Commands send these values only to the cluster of "raftway login URL --name ${name}".
# A pipeline has no such login. For it, and to hold everyone to the same cluster, list the nodes here:
# RAFTWAY_CONTROL=https://10.0.0.1:7400,https://10.0.0.2:7400,https://10.0.0.3:7400
HOST=${host}
TARGET=http://127.0.0.1:9000
LIMIT=${limit}
`
}

function formatJob(environment: string, needs: string, command: string, flags: string): string {
  const target = environment === 'review' ? 'production' : environment
  return `    needs: ${needs}
    runs-on: self-hosted
    environment: ${environment}
    env:
      RAFTWAY_CONTROL: \${{ vars.RAFTWAY_CONTROL }}
      RAFTWAY_TOKEN: \${{ secrets.RAFTWAY_TOKEN }}
    steps:
      - uses: actions/checkout@v4
      - run: raftway ${command} -f definitions/ -e ${target} --prune -l team=shop ${flags}
`
}
