import { once } from 'node:events'
import { mkdir, realpath, writeFile } from 'node:fs/promises'
import { request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import { dirname, join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { testGateway, type TestGateway } from 'raftway/testing'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

type Headers = Readonly<Record<string, string>>

/** A worker with the root `site`, which is the folder `www` in `dir`. */
export type Site = {
  readonly worker: TestGateway
  readonly dir: string
  /** Advances the worker's clock, so that it looks at the disk again. */
  expire(): void
  /** Sends the path as it is, and resolves with the head of the response. */
  open(path: string, headers?: Headers, method?: string): Promise<IncomingMessage>
  get(path: string, headers?: Headers, method?: string): Promise<SiteResponse>
}

type SiteResponse = {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly bytes: Buffer
  readonly text: string
}

/** Writes files, by their paths below the root, to a temporary folder. Returns the parent of the root. */
export async function writeSite(files: Readonly<Record<string, string | Buffer>>): Promise<string> {
  const dir = await realpath(temporaryFolder())
  for (const [path, content] of Object.entries(files)) {
    const file = join(dir, 'www', path)
    await mkdir(dirname(file), { recursive: true })
    await writeFile(file, content)
  }
  return dir
}

/** Starts a worker with one API. By default, it serves the root at `/`. */
export async function startSite(
  files: Parameters<typeof writeSite>[0],
  more: Partial<ApiSpec> = {},
  ...definitions: readonly DefinitionInput[]
): Promise<Site> {
  const dir = await writeSite(files)
  const plugins = { files: { root: 'site' }, ...more.plugins }
  let nowMs = Date.now()
  const worker = await testGateway({
    definitions: [
      { kind: 'Api', name: 'site', spec: { routes: [{ path: '/' }], ...more, plugins } },
      ...definitions,
    ],
    options: { pluginOptions: { files: { site: join(dir, 'www') } } },
    clock: () => nowMs,
  })
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  const open: Site['open'] = async (path, headers = {}, method = 'GET') => {
    const sent = request({
      host: '127.0.0.1',
      port: worker.port,
      path,
      headers,
      method,
      agent: false,
    })
    return (await once(sent.end(), 'response'))[0] as IncomingMessage
  }
  return {
    worker,
    dir,
    expire: () => void (nowMs += 1_000),
    open,
    async get(...args) {
      const response = await open(...args)
      const bytes = await buffer(response)
      return {
        status: response.statusCode ?? 0,
        headers: response.headers,
        bytes,
        text: String(bytes),
      }
    },
  }
}
