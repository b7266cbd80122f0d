import { randomBytes, randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { request } from 'undici'
import { onTestFinished } from 'vitest'
import { openStore } from '../open-store.ts'
import type { Store } from '../store.ts'
import { startGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import type { Alarm } from '#shared/base/alarms.ts'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { Invalid } from '#shared/process/options.ts'
import { raftway, type Ran } from '#test/cli/terminal.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

type Status = {
  readonly revision: number
  readonly routes: number
  readonly source: string
  readonly controlPlane: { readonly connected: boolean; readonly url: string | null }
  readonly alarms: readonly Alarm[]
}

/** An API that responds with `body` at `/NAME`. */
export function replying(name: string, body = name, spec: object = {}, plugins: object = {}) {
  const routes = [{ path: `/${name}` }]
  return { kind: 'Api', name, spec: { routes, plugins: { reply: { body }, ...plugins }, ...spec } }
}

/** The APIs `a0`, `a1` … that respond with `body`. A thousand fill several chunks. */
export function manyApis(count: number, body: string): readonly object[] {
  return Array.from({ length: count }, (_, at) => replying(`a${at}`, body))
}

/** Writes a temporary file, and returns its path. */
export function tempFile(text: string): string {
  const file = join(temporaryFolder(), 'file')
  writeFileSync(file, text, { mode: 0o600 })
  return file
}

/** The text of a new seal key. */
export function newKey(): string {
  return randomBytes(32).toString('base64')
}

/** The option of a gateway for these texts of keys. */
export function withKeys(...keys: readonly string[]): GatewayOptions {
  const read = readSealKeys(keys.join('\n'))
  return { sealKeys: read.ok ? read.keys : [] }
}

/** Returns a URL with a prefix that no other test uses. */
export function newPrefix(server: string): string {
  return `${server}/test/${randomUUID()}`
}

/** Opens a store that is closed after the test. */
export async function storeAt(url: string): Promise<Store> {
  const store = await openStore(url)
  if (store instanceof Invalid) throw new Error(store.reason)
  onTestFinished(() => store.close())
  return store
}

/** Runs `raftway apply --to`. The URL is in the environment, as for one with a password. */
export function tryPublish(url: string, set: readonly object[], ...more: string[]): Promise<Ran> {
  const stdin = JSON.stringify(set, null, 1)
  return raftway(['apply', '--prune', '-f', '-', ...more], { stdin, env: { RAFTWAY_TO: url } })
}

/** Like `tryPublish`, which must succeed. */
export async function publishTo(url: string, set: readonly object[], ...more: string[]) {
  const ran = await tryPublish(url, set, ...more)
  if (ran.exit !== 0) throw new Error(`exit ${ran.exit}: ${ran.said}`)
  return ran
}

/** Starts a gateway that stops after the test. Without `definitionSource`, it needs `controlUrls`. */
export async function follow(definitionSource: string | undefined, options: GatewayOptions = {}) {
  const log: string[] = []
  const keep = (fields: object, message: string) =>
    void log.push(`${message} ${JSON.stringify(fields)}`)
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const running = await startGateway(
    {
      ...ports,
      ...(definitionSource && { definitionSource }),
      dataDir: temporaryFolder(),
      workers: 1,
      drainMs: 0,
      ...options,
    },
    { debug: keep, info: keep, warn: keep, error: keep },
  )
  let stopping: Promise<void> | null = null
  const stop = () => (stopping ??= running.stop())
  onTestFinished(stop)
  const read = async (port: number, path: string, headers = {}) => {
    const { statusCode, body } = await request(`http://127.0.0.1:${port}${path}`, { headers })
    return { status: statusCode, text: await body.text() }
  }
  const get = (path: string, headers = {}) => read(running.httpPort, path, headers)
  const ask = (path: string) => read(running.statusPort, path)
  const status = async () => JSON.parse((await ask('/status')).text) as Status
  const alarm = async (name: string) => (await status()).alarms.find((each) => each.name === name)
  return {
    url: `http://127.0.0.1:${running.httpPort}`,
    log,
    stop,
    get,
    ask,
    status,
    serves: (path: string, text: string) =>
      until(`${text} at ${path}`, async () => (await get(path)).text === text),
    raises: (name: string, reason: RegExp) =>
      until(`the alarm ${reason}`, async () => reason.test((await alarm(name))?.reason ?? '')),
    clears: (name: string) => until(`the end of ${name}`, async () => !(await alarm(name))),
  }
}
