// Goal: the commands that a portal shows return a token that the API accepts. Method: a node, a gateway, and a shell with curl.
// @module-tag slow
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { put } from '#test/kit/put.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { TestPortal } from './leader.ts'
import { startPortalGateway, Visitor } from './visitor.ts'

test('a developer pastes the command of a new key, of the account and of the API', async () => {
  const cluster = await startCluster(1, () => ({ sealKeys: SEAL_KEYS }))
  const gateway = await startPortalGateway(cluster, 'first')
  onTestFinished(async () => {
    await gateway.stop()
    await cluster.close()
  })
  const url = cluster.url(0)
  const issuer = `http://127.0.0.1:${gateway.httpPort}`
  const portal = await TestPortal.open(url)
  const server = { 'oauth-server': { issuer, audiences: ['shop'] } }
  await put(url, 'apis/login', { routes: [{ path: '/oauth/' }], plugins: server })
  await put(url, 'plans/free', { access: [{ api: 'login' }, { api: 'shop' }] })
  const plugins = { jwt: { issuers: [issuer], audiences: ['shop'] }, reply: { status: 200 } }
  await put(url, 'apis/shop', { routes: [{ path: '/shop' }], plugins })
  await put(url, 'apis/news', { routes: [{ path: '/news' }], plugins: { reply: { status: 200 } } })
  await put(url, 'publications/news', { api: 'news', title: 'News' })
  await put(url, 'publications/shop?wait=applied', { api: 'shop', title: 'Shop' })
  const ann = new Visitor(gateway, `${portal.name}.test`)
  ann.cookies.set('raftway-portal', (await portal.logIn('ann@example.com')).session)

  async function pasteAndCall(env: Record<string, string | undefined>): Promise<number> {
    const [, escaped = ''] = /<pre class="command">(.*?)<\/pre>/s.exec(ann.page) ?? []
    const command = escaped.replaceAll(/&#(\d+);/g, (_, code) => String.fromCodePoint(Number(code)))
    const options = { env: { PATH: process.env['PATH'], ...env } }
    const { stdout } = await promisify(execFile)('sh', ['-c', command], options)
    const headers = { authorization: `Bearer ${JSON.parse(stdout).access_token}` }
    return (await fetch(`${issuer}/shop`, { method: 'HEAD', headers })).status
  }

  await ann.change('choose-plan', { plan: 'free' })
  const API_KEY = /rwk_[\w-]+/.exec(ann.page)?.[0]
  expect(await pasteAndCall({})).toBe(200)
  await ann.send('GET /portal/account')
  const CLIENT_ID = /Client ID: <code>(.*?)</.exec(ann.page)?.[1]
  expect(await pasteAndCall({ API_KEY })).toBe(200)
  await ann.send('GET /portal/apis/shop')
  expect(await pasteAndCall({ API_KEY, CLIENT_ID })).toBe(200)
  expect((await ann.send('GET /portal/apis/news')).text).not.toContain('access token')
})
