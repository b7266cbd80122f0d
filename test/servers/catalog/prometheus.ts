import { writeFileSync } from 'node:fs'

import type { Server } from '../server.ts'

/** Also accepts remote writes. */
export const PROMETHEUS: Server = {
  name: 'prometheus',
  version: 'system',
  license: 'Apache-2.0',
  about: 'Prometheus, which scrapes --target every second',
  system: ['prometheus'],
  async start({ dir, port, processes, target }) {
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      scrape_configs: target === null ? [] : [jobOf(target)],
    }
    writeFileSync(`${dir}/prometheus.yml`, JSON.stringify(config))
    const url = `http://127.0.0.1:${port}`
    const args = [
      `--config.file=${dir}/prometheus.yml`,
      `--storage.tsdb.path=${dir}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--web.enable-remote-write-receiver',
    ]
    await processes.serve('prometheus', args, { ready: `${url}/-/ready` })
    return { url }
  },
}

function jobOf({ host, pathname, protocol }: URL): object {
  return {
    job_name: 'target',
    scheme: protocol.slice(0, -1),
    metrics_path: pathname === '/' ? '/metrics' : pathname,
    static_configs: [{ targets: [host] }],
  }
}
