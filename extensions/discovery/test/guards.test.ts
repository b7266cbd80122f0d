// Goal: discovery reads only what definitions may access, and clients never see the addresses that it finds.
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import type { UpstreamReport } from '#gateway/upstream/report.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api } from '#test/gateway/support/definitions.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

async function start(
  network: GatewayOptions['network'],
  definitions: readonly DefinitionInput[],
): Promise<RunningGateway> {
  const root = temporaryFolder()
  const definitionSource = join(root, 'apis.json')
  await writeFile(definitionSource, JSON.stringify(definitions))
  const places = { http: '127.0.0.1:0', status: '127.0.0.1:0', dataDir: join(root, 'data') }
  const gateway = await startGateway({ ...places, definitionSource, workers: 1, network }, SILENT)
  onTestFinished(() => gateway.stop())
  return gateway
}

test('a list outside the allowed folders is not read, also by `..` or a link', async () => {
  const root = temporaryFolder()
  const target = await startTarget((_request, response) => response.end('hello'))
  onTestFinished(() => target.close())
  for (const folder of ['open', 'open-not']) {
    await mkdir(join(root, folder))
    await writeFile(join(root, folder, 'list'), JSON.stringify([target.authority]))
  }
  await symlink('../open-not', join(root, 'open/link'))
  const folders = ['open', 'open-not', 'open/../open-not', 'open/link', 'open/none/../link']
  const gateway = await start(
    { allowFiles: [join(root, 'open')] },
    folders.map((folder, at) =>
      api(`list${at}`, `/${at}`, { discover: { file: { path: `${root}/${folder}/list` } } }),
    ),
  )
  const outcomes = (): Promise<string[]> =>
    Promise.all(
      folders.map(async (_, at) => {
        const body = await (await fetch(`http://127.0.0.1:${gateway.httpPort}/${at}`)).text()
        return /UPSTREAM_\w+/.exec(body)?.[0] ?? body
      }),
    )
  await expect
    .poll(outcomes)
    .toEqual(['hello', ...folders.slice(1).map(() => 'UPSTREAM_UNHEALTHY')])
})

test('a list at a denied address is not requested', async () => {
  const registry = await startTarget((_request, response) => response.end('[]'))
  onTestFinished(() => registry.close())
  const listed = api('listed', '/', { discover: { http: { url: registry.url } } })
  const gateway = await start({ denyTargets: ['127.0.0.1'] }, [listed])
  const failure = async (): Promise<unknown> => {
    const response = await fetch(`http://127.0.0.1:${gateway.statusPort}/targets`)
    const { upstreams } = (await response.json()) as { upstreams: readonly UpstreamReport[] }
    return upstreams[0]?.discovery?.failure
  }
  await expect.poll(failure).toEqual(expect.stringContaining('127.0.0.1 is an address'))
  expect(registry.requests).toEqual([])
})

test('the addresses of discovered targets are translated, also of those that did not respond', async () => {
  const target = await startTarget((_request, response) =>
    response.writeHead(302, { location: 'http://other.internal:8080/back/x' }).end(),
  )
  onTestFinished(() => target.close())
  const path = join(temporaryFolder(), 'targets.json')
  const list = [target.authority, { host: 'other.internal', port: 8080, weight: 0 }]
  await writeFile(path, JSON.stringify(list))
  const routes = [{ path: '/front/', rewrite: { prefix: '/back/' } }]
  const spec = { routes, upstream: { discover: { file: { path } } } }
  const gateway = await startOneWorker({ kind: 'Api', name: 'a', spec })
  onTestFinished(() => gateway.stop())
  const { headers } = await fetch(`${gateway.url}/front/y`, { redirect: 'manual' })
  expect(headers.get('location')).toBe(`${gateway.url}/front/x`)
})
