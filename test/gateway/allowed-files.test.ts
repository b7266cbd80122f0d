// Goal: a definition reads files on a gateway only below the folders of --allow-files.
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { api, targets } from './support/definitions.ts'
import { startTarget } from './support/target.ts'
import { TestAuthority } from './support/test-authority.ts'

test('a definition cannot name a file outside the allowed folders, also by `..` or a link', async () => {
  const root = temporaryFolder()
  const target = await startTarget((_request, response) => response.end('hello'))
  const { certificate, key } = await (await TestAuthority.make('a')).issue(['client.test'])
  for (const folder of ['open', 'open-not']) {
    await mkdir(join(root, folder))
    await writeFile(join(root, folder, 'pair'), `${certificate}\n${key}`)
  }
  await symlink('../open-not', join(root, 'open/link'))
  const folders = ['open', 'open-not', 'open/../open-not', 'open/link', 'open/none/../link']
  const secure = targets(target.url.replace('http', 'https'))
  const own = `${root}/open/pair`
  const definitions = folders.flatMap((folder, at) => {
    const pair = `${root}/${folder}/pair`
    const showing = (certFile: string, keyFile: string) => ({
      ...secure,
      tls: { clientCertificate: { certFile, keyFile } },
    })
    return [
      api(`cert${at}`, `/cert/${at}`, showing(pair, own)),
      api(`key${at}`, `/key/${at}`, showing(own, pair)),
    ]
  })
  await writeFile(join(root, 'apis.json'), JSON.stringify(definitions))
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const options = { name: 'gw1', dataDir: join(root, 'data'), workers: 1, ...ports }
  const network = { allowFiles: [join(root, 'open')] }
  const gateway = await startGateway(
    { ...options, controlUrls: [], definitionSource: join(root, 'apis.json'), network },
    SILENT,
  )
  onTestFinished(async () => {
    await gateway.stop()
    await target.close()
  })
  const outcomesOf = (use: string): Promise<string[]> =>
    Promise.all(
      folders.map(async (_, at) => {
        const body = await (await fetch(`http://127.0.0.1:${gateway.httpPort}/${use}/${at}`)).text()
        return /UPSTREAM_\w+/.exec(body)?.[0] ?? body
      }),
    )
  const denied = (code: string): string[] => folders.slice(1).map(() => code)
  // The target speaks no TLS, so a certificate that was read ends in a failed handshake.
  expect(await outcomesOf('cert')).toEqual(['UPSTREAM_UNREACHABLE', ...denied('UPSTREAM_DENIED')])
  expect(await outcomesOf('key')).toEqual(['UPSTREAM_UNREACHABLE', ...denied('UPSTREAM_DENIED')])
})
