import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { httpRequest } from '#shared/net/http-client.ts'
import { SILENT } from '#shared/base/logger.ts'
import type { ImportedDefinition } from '../source.ts'
import { importedYaml } from '../yaml.ts'

/** These kinds would send data to other systems, or open ports. */
const LEFT_OUT = ['Listener', 'Sink', 'Stream', 'Webhook']
const START_MS_MAX = 30_000
const POLL_MS = 20

/** Starts a gateway with the definitions on a free port of loopback, and stops it after `work`. */
export async function withTrialGateway<T>(
  {
    definitions,
    group,
  }: { readonly definitions: readonly ImportedDefinition[]; readonly group: string },
  work: (gateway: URL) => Promise<T>,
): Promise<T> {
  const dataDir = await mkdtemp(join(tmpdir(), 'raftway-import-'))
  try {
    const definitionSource = join(dataDir, 'definitions')
    await mkdir(definitionSource)
    const served = definitions.filter(({ kind }) => !LEFT_OUT.includes(kind))
    await writeFile(join(definitionSource, 'imported.yaml'), importedYaml(served), { mode: 0o600 })
    const { startGateway } = await import('#gateway/main.ts')
    const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
    // The check acts as a proxy, and reports whether its client uses TLS.
    const network = { trustedProxies: ['127.0.0.1'] }
    const gateway = await startGateway(
      {
        name: 'import',
        group,
        controlUrls: [],
        workers: 1,
        drainMs: 1,
        ...ports,
        dataDir,
        definitionSource,
        network,
      },
      SILENT,
    )
    try {
      await untilReady(gateway.statusPort)
      return await work(new URL(`http://127.0.0.1:${gateway.httpPort}`))
    } finally {
      await gateway.stop()
    }
  } finally {
    await rm(dataDir, { recursive: true, force: true })
  }
}

async function untilReady(statusPort: number): Promise<void> {
  const url = `http://127.0.0.1:${statusPort}/readyz`
  for (const signal = AbortSignal.timeout(START_MS_MAX); ; await wait(POLL_MS)) {
    const { status } = await httpRequest({ url, guard: null, timeoutMs: START_MS_MAX, signal })
    if (status === 200) return
  }
}
