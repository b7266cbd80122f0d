import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { targetOf, type Server } from '../server.ts'

/** A rival in the cache benchmark. */
export const TRAFFICSERVER: Server = {
  name: 'trafficserver',
  version: 'system',
  license: 'Apache-2.0',
  about: 'Traffic Server in front of --target, with one thread',
  system: ['traffic_server'],
  async start(launch) {
    const { dir, port, processes } = launch
    const target = targetOf(launch)
    cpSync('/etc/trafficserver', `${dir}/config`, { recursive: true })
    for (const folder of ['run', 'log', 'cache']) mkdirSync(`${dir}/${folder}`, { recursive: true })
    writeFileSync(
      `${dir}/runroot.yaml`,
      `
prefix: ${dir}
exec_prefix: /usr
bindir: /usr/bin
sbindir: /usr/bin
libexecdir: /usr/lib/trafficserver/modules
sysconfdir: ${dir}/config
localstatedir: ${dir}
runtimedir: ${dir}/run
logdir: ${dir}/log
cachedir: ${dir}/cache
`,
    )
    writeFileSync(`${dir}/config/remap.config`, `map / ${target.origin}/\n`)
    writeFileSync(`${dir}/config/storage.config`, `${dir}/cache 1G\n`)
    writeFileSync(
      `${dir}/config/records.config`,
      `
CONFIG proxy.config.admin.user_id STRING #-1
CONFIG proxy.config.crash_log_helper STRING NULL
CONFIG proxy.config.http.server_ports STRING ${port}:ip-in=127.0.0.1
CONFIG proxy.config.exec_thread.autoconfig INT 0
CONFIG proxy.config.exec_thread.limit INT 1
CONFIG proxy.config.accept_threads INT 0
CONFIG proxy.config.log.logging_enabled INT 0
`,
    )
    await processes.serve('traffic_server', [`--run-root=${dir}/runroot.yaml`], { ready: port })
    return { url: `http://127.0.0.1:${port}` }
  },
}
