import { writeFileSync } from 'node:fs'

import type { Server } from '../server.ts'

const VERSION = '0.165.0'
const CORE = 'go.opentelemetry.io/collector'
const CONTRIB = 'github.com/open-telemetry/opentelemetry-collector-contrib'

const COMPONENTS = {
  dist: { name: 'collector', output_path: 'source' },
  receivers: [{ gomod: `${CORE}/receiver/otlpreceiver v${VERSION}` }],
  exporters: [{ gomod: `${CONTRIB}/exporter/fileexporter v${VERSION}` }],
}

// The builder only generates the source. Its own compiler flags would bypass the build cache of the other recipes.
const BUILD = `
echo '${JSON.stringify(COMPONENTS)}' > components.yaml
mkdir temporary
TMPDIR="$PWD/temporary" go run ${CORE}/cmd/builder@v${VERSION} --config components.yaml --skip-compilation
go build -C source -o ../collector .
rm -r source temporary`

/** Writes what it receives to a file, as one JSON object per line. */
export const OTEL_COLLECTOR: Server = {
  name: 'otel-collector',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'OpenTelemetry Collector, for OTLP over HTTP and gRPC',
  steps: [{ using: 'go', script: BUILD }],
  async start({ dir, freePort, home, port, processes }) {
    const [http, grpc] = [`127.0.0.1:${port}`, `127.0.0.1:${await freePort()}`]
    const file = `${dir}/received.jsonl`
    const pipeline = { receivers: ['otlp'], exporters: ['file'] }
    const config = {
      receivers: { otlp: { protocols: { http: { endpoint: http }, grpc: { endpoint: grpc } } } },
      exporters: { file: { path: file, append: true, flush_interval: '100ms' } },
      service: {
        telemetry: { metrics: { level: 'none' } },
        pipelines: { traces: pipeline, metrics: pipeline, logs: pipeline },
      },
    }
    writeFileSync(`${dir}/collector.yaml`, JSON.stringify(config))
    await processes.serve(`${home}/collector`, ['--config', `${dir}/collector.yaml`], {
      ready: port,
    })
    return { url: `http://${http}`, grpcUrl: `http://${grpc}`, file }
  },
}
