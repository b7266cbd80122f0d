// Goal: a script can have the Secret of another team sent, and learns nothing about its value. Method: a real node and a gateway.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { listReferences } from '#shared/routing/teams/violations.ts'
import { call } from '#test/conformance/api-client.ts'
import { freePort } from '#test/free-port.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'

const SOURCE = `
  function request(request) {
    const key = secret('key')
    if (request.path === '/send') return void request.headers.set('X-Key', btoa('a:' + key))
    const tries = [
      () => hmac('sha256', key, 'a'), () => hmac('sha256', 'a', 'b' + key), () => hash('md5', key),
      () => hash('md5', btoa(btoa(key))), () => hmac('sha256', secret('own'), btoa(secret('own') + key)),
    ]
    const digests = tries.filter((each) => { try { return each() } catch { return false } })
    const isGuessed = btoa(key + 's3cret') === btoa('s3cret' + key)
    return { body: [digests.length, isGuessed, hash('md5', secret('own')).length].join() }
  }`

test('a script signs with a Secret only while its team owns it', async () => {
  const cluster = await startCluster(1, { sealKeys: SEAL_KEYS })
  onTestFinished(() => cluster.close())
  const target = await startTarget(({ headers }, response) => void response.end(headers['x-key']))
  onTestFinished(() => target.close())
  const put = async (path: string, json: object) => {
    const { status, text } = await call(cluster.url(0), `PUT /v1/${path}`, { json })
    if (status >= 300) throw new Error(text)
  }
  const giveTo = (team: string) =>
    put('secrets/key', { team, sharedWith: ['*'], spec: { value: 's3cret', hosts: [target.url] } })
  await put('teams/pay', { spec: {} })
  await giveTo('pay')
  await put('secrets/own', { spec: { value: 'own' } })
  const upstream = { targets: [{ url: target.url }] }
  await put('apis/shop', {
    spec: { routes: [{ path: '/' }], upstream, plugins: { script: { source: SOURCE } } },
  })
  const http = `127.0.0.1:${await freePort()}`
  const own = { name: 'gw', dataDir: temporaryFolder(), workers: 1, drainMs: 0, http }
  const gateway = await startGateway(
    { ...own, status: '127.0.0.1:0', controlUrls: [cluster.url(0)] },
    SILENT,
  )
  onTestFinished(() => gateway.stop())
  const get = async (path: string) => (await fetch(`http://${http}${path}`)).text()
  await expect.poll(() => get('/')).toBe('0,false,32')
  expect(await get('/send')).toBe(btoa('a:s3cret'))
  await giveTo('default')
  await expect.poll(() => get('/')).toBe('5,false,32')
  await giveTo('pay')
  await expect.poll(() => get('/')).toBe('0,false,32')
})

test.each([
  ['a script', { plugins: { script: { source: "secret('key')" } } }, false],
  [
    'a client certificate for discovered targets',
    {
      upstream: {
        discover: { dns: { name: 'a.test' } },
        tls: { clientCertificate: { secret: 'key' } },
      },
    },
    false,
  ],
  [
    'an AWS signature',
    {
      plugins: {
        'upstream-auth': { aws: { accessKeyId: 'a', secretAccessKey: { secret: 'key' } } },
      },
    },
    true,
  ],
])('only a use that signs needs a Secret of its own team: %s', (_use, spec, mustBeOwn) => {
  const api = { kind: 'Api', name: 'a', spec: { routes: [{ path: '/' }], ...spec } }
  expect(listReferences(api as DefinitionInput)).toMatchObject([{ key: 'Secret/key', mustBeOwn }])
})
